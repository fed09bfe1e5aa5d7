import io.smallrye.config.EnvConfigSource;
import io.smallrye.config.PropertiesConfigSource;
import io.smallrye.config.PropertiesConfigSourceLoader;
import io.smallrye.config.SmallRyeConfigBuilder;
import java.net.URL;
import java.net.URLClassLoader;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.context.properties.bind.Bindable;
import org.springframework.boot.context.properties.bind.Binder;
import org.springframework.core.env.MapPropertySource;
import org.springframework.core.env.StandardEnvironment;
import org.springframework.core.env.SystemEnvironmentPropertySource;
import org.springframework.core.io.DefaultResourceLoader;

/** Prints the address that a framework gives each application. The arguments are the applications' folders. */
public class EffectiveAddress {
    static class Application {}

    public static void main(String[] folders) throws Exception {
        for (String name : folders) {
            Path folder = Path.of(name);
            URL[] resources = {folder.resolve("app/src/main/resources").toUri().toURL()};
            // Both frameworks read `config` in the working directory.
            Path config = Files.createSymbolicLink(Path.of("config"), folder.resolve("config"));
            try (var loader = new URLClassLoader(resources, EffectiveAddress.class.getClassLoader())) {
                boolean isQuarkus = Files.readString(folder.resolve("app/pom.xml")).contains("io.quarkus");
                System.out.println(isQuarkus ? quarkus(folder, loader) : spring(folder, loader));
            }
            Files.delete(config);
        }
    }

    static String spring(Path folder, ClassLoader loader) throws Exception {
        var environment = new StandardEnvironment();
        var sources = environment.getPropertySources();
        Map<String, Object> variables = new HashMap<>(pairs(folder.resolve("variables")));
        Map<String, Object> properties = new HashMap<>(pairs(folder.resolve("properties")));
        sources.replace("systemEnvironment", new SystemEnvironmentPropertySource("systemEnvironment", variables));
        sources.replace("systemProperties", new MapPropertySource("systemProperties", properties));
        var application = new SpringApplication(new DefaultResourceLoader(loader), Application.class);
        application.setEnvironment(environment);
        application.setDefaultProperties(Map.of("spring.main.banner-mode", "off", "logging.level.root", "error"));
        String[] flags = Files.readAllLines(folder.resolve("flags")).toArray(String[]::new);
        try (var context = application.run(flags)) {
            var binder = Binder.get(context.getEnvironment());
            List<String> servers = binder.bind("spring.kafka.bootstrap-servers", Bindable.listOf(String.class)).get();
            return String.join(",", servers);
        }
    }

    /** Uses the sources and ordinals that Quarkus documents. */
    static String quarkus(Path folder, ClassLoader loader) throws Exception {
        var variables = pairs(folder.resolve("variables"));
        String external = Path.of("config/application.properties").toUri().toString();
        return new SmallRyeConfigBuilder()
                .forClassLoader(loader)
                .addDefaultInterceptors()
                .withDefaultValue("smallrye.config.profile", variables.getOrDefault("QUARKUS_PROFILE", "prod"))
                .withSources(new EnvConfigSource(variables, 300))
                .withSources(new PropertiesConfigSource(pairs(folder.resolve("properties")), "properties", 400))
                .withSources(PropertiesConfigSourceLoader.inFileSystem(external, 260, loader))
                .withSources(PropertiesConfigSourceLoader.inClassPath("application.properties", 250, loader))
                .build()
                .getValue("kafka.bootstrap.servers", String.class);
    }

    static Map<String, String> pairs(Path file) throws Exception {
        Map<String, String> pairs = new HashMap<>();
        for (String line : Files.readAllLines(file)) {
            String[] pair = line.split("=", 2);
            pairs.put(pair[0], pair[1]);
        }
        return pairs;
    }
}
