import io.debezium.engine.DebeziumEngine;
import io.debezium.engine.format.Json;
import java.io.FileReader;
import java.util.Properties;

/** Debezium with the properties of a file. Prints each change as a line of JSON, and exits when the engine gives up. */
public class Consumer {
  public static void main(String[] args) throws Exception {
    Properties properties = new Properties();
    properties.load(new FileReader(args[0]));
    DebeziumEngine.create(Json.class)
        .using(properties)
        .using((success, message, error) -> {
          System.err.println("the engine has ended: " + message);
          Runtime.getRuntime().halt(1);
        })
        .notifying(change -> System.out.println(change.value()))
        .build()
        .run();
  }
}
