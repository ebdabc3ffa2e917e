import com.zaxxer.hikari.HikariDataSource;
import java.sql.SQLException;

public class WithHikari {
  public static void main(String[] args) {
    var pool = new HikariDataSource();
    pool.setJdbcUrl(System.getenv("DATABASE_URL"));
    pool.setMaximumPoolSize(2);
    pool.setAutoCommit(false);
    pool.setMaxLifetime(Long.parseLong(args[0]) * 1000);
    for (int i = 0; i < 2; i++) new Thread(() -> work(pool)).start();
  }

  static void work(HikariDataSource pool) {
    while (true) {
      try {
        System.out.println("ok " + transact(pool));
      } catch (SQLException error) {
        System.out.println("error " + error.getMessage().lines().findFirst().orElse(""));
      }
      java.util.concurrent.locks.LockSupport.parkNanos(200_000_000);
    }
  }

  static String transact(HikariDataSource pool) throws SQLException {
    try (var connection = pool.getConnection();
        var insert = connection.prepareStatement("INSERT INTO visits VALUES (?) RETURNING session_user")) {
      insert.setString(1, "hikaricp");
      var rows = insert.executeQuery();
      rows.next();
      var account = rows.getString(1);
      connection.commit();
      return account;
    }
  }
}
