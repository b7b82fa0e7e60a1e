import com.zaxxer.hikari.HikariConfig;
import com.zaxxer.hikari.HikariDataSource;
import java.sql.SQLException;
import java.util.concurrent.locks.LockSupport;

/** Three workers write through a pool of JDBC until it is ended. Each acknowledged row is printed, with the time. */
public class Pool {
  public static void main(String[] args) {
    var config = new HikariConfig();
    config.setJdbcUrl(args[0]);
    config.setMaximumPoolSize(4);
    config.addDataSourceProperty("socketTimeout", "15");
    var pool = new HikariDataSource(config);
    for (int worker = 0; worker < 3; worker++) {
      var name = args[1] + " " + worker;
      new Thread(() -> work(pool, name)).start();
    }
  }

  private static void work(HikariDataSource pool, String name) {
    for (int number = 0; ; number++) {
      var row = name + " " + number;
      try (var connection = pool.getConnection();
          var statement = connection.prepareStatement("insert into acks values (?)")) {
        statement.setString(1, row);
        statement.executeUpdate();
        System.out.println(row + " " + System.currentTimeMillis());
      } catch (SQLException error) {
        System.err.println(error.getMessage());
      }
      LockSupport.parkNanos(100_000_000);
    }
  }
}
