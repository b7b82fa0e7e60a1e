// Prints for each URL whether lib/pq reaches the primary or a standby.
package main

import (
	"database/sql"
	"fmt"
	"log"
	"os"

	_ "github.com/lib/pq"
)

func main() {
	for _, url := range os.Args[1:] {
		db, err := sql.Open("postgres", url)
		if err != nil {
			log.Fatal(err)
		}
		var role string
		if err := db.QueryRow("select case when pg_is_in_recovery() then 'standby' else 'primary' end").Scan(&role); err != nil {
			log.Fatal(err)
		}
		fmt.Println(role)
		db.Close()
	}
}
