import java.util.Scanner;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.vault.core.VaultTemplate;

/** Prints a property that came from hexrd, then reads the secret again for each line of input. */
@EnableAutoConfiguration
public class Reader {
  public static void main(String[] args) {
    try (var app = SpringApplication.run(Reader.class, args)) {
      System.out.println("read " + app.getEnvironment().getProperty("value"));
      var kv = app.getBean(VaultTemplate.class).opsForVersionedKeyValue("apps");
      for (var input = new Scanner(System.in); input.hasNextLine(); input.nextLine()) {
        System.out.println("read " + kv.get("variables/color").getRequiredData().get("value"));
      }
    }
  }
}
