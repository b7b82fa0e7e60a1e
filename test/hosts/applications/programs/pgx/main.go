// Three workers write through a pool of pgx until it is ended. Each acknowledged row is printed, with the time.
package main

import (
	"context"
	"fmt"
	"log"
	"net"
	"os"
	"syscall"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	"golang.org/x/sys/unix"
)

func main() {
	config, err := pgxpool.ParseConfig(os.Args[1])
	if err != nil {
		log.Fatal(err)
	}
	dialer := net.Dialer{
		Timeout:         2 * time.Second,
		KeepAliveConfig: net.KeepAliveConfig{Enable: true, Idle: 5 * time.Second, Interval: time.Second, Count: 5},
		Control: func(_, _ string, conn syscall.RawConn) error {
			return conn.Control(func(fd uintptr) {
				unix.SetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_USER_TIMEOUT, 10_000)
			})
		},
	}
	config.ConnConfig.DialFunc = dialer.DialContext
	config.PingTimeout = time.Second
	config.MinConns, config.MaxConns = 4, 4
	pool, err := pgxpool.NewWithConfig(context.Background(), config)
	if err != nil {
		log.Fatal(err)
	}
	for worker := range 3 {
		go work(pool, worker)
	}
	select {}
}

func work(pool *pgxpool.Pool, worker int) {
	for number := 0; ; number++ {
		row := fmt.Sprintf("%s %d %d", os.Args[2], worker, number)
		if _, err := pool.Exec(context.Background(), "insert into acks values ($1)", row); err != nil {
			log.Print(err)
		} else {
			fmt.Println(row, time.Now().UnixMilli())
		}
		time.Sleep(100 * time.Millisecond)
	}
}
