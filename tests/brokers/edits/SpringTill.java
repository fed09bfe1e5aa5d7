import ch.qos.logback.classic.Logger;
import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.core.AppenderBase;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import java.util.UUID;
import org.slf4j.LoggerFactory;
import org.springframework.amqp.rabbit.connection.CachingConnectionFactory;
import org.springframework.amqp.rabbit.core.RabbitTemplate;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.ImportAutoConfiguration;
import org.springframework.boot.autoconfigure.amqp.RabbitAutoConfiguration;
import org.springframework.boot.autoconfigure.context.PropertyPlaceholderAutoConfiguration;
import org.springframework.boot.autoconfigure.kafka.KafkaAutoConfiguration;
import org.springframework.core.NestedExceptionUtils;
import org.springframework.kafka.core.KafkaTemplate;

/** Sends one message with an auto-configured template, and prints the result. The deployment's POM selects the client. */
public class SpringTill {
    @ImportAutoConfiguration({PropertyPlaceholderAutoConfiguration.class, KafkaAutoConfiguration.class})
    static class Kafka {}

    @ImportAutoConfiguration({PropertyPlaceholderAutoConfiguration.class, RabbitAutoConfiguration.class})
    static class Rabbit {}

    /** Kafka's client retries until its timeout. This ends it after a number of failed connections instead. */
    static class RetryLimit extends AppenderBase<ILoggingEvent> {
        private int remaining = 8;

        @Override
        protected void append(ILoggingEvent event) {
            String message = event.getFormattedMessage();
            if (message.matches("(?s).*(Connection to node|Error connecting|Bootstrap broker).*") && --remaining == 0) {
                finish(message);
            }
        }
    }

    public static void main(String[] arguments) throws Exception {
        boolean usesKafka = Files.readString(Path.of("/src/pom.xml")).contains("spring-kafka");
        try {
            var context = SpringApplication.run(usesKafka ? Kafka.class : Rabbit.class, arguments);
            System.out.println("started");
            finish(usesKafka ? send(context.getBean(KafkaTemplate.class)) : send(context.getBean(RabbitTemplate.class)));
        } catch (Exception error) {
            finish(NestedExceptionUtils.getMostSpecificCause(error).toString());
        }
    }

    static String send(KafkaTemplate<String, String> template) throws Exception {
        // A busy machine must not cause a timeout.
        template.getProducerFactory().updateConfigs(Map.of("max.block.ms", 600_000, "delivery.timeout.ms", 600_000));
        var limit = new RetryLimit();
        limit.start();
        ((Logger) LoggerFactory.getLogger("org.apache.kafka.clients.NetworkClient")).addAppender(limit);
        return "arrived in " + template.sendDefault("order").get().getRecordMetadata().topic();
    }

    static String send(RabbitTemplate template) {
        // The default of ten seconds is too short for a busy machine.
        ((CachingConnectionFactory) template.getConnectionFactory()).getRabbitConnectionFactory().setHandshakeTimeout(600_000);
        // The commit returns after the broker has routed the message.
        template.setChannelTransacted(true);
        String body = UUID.randomUUID().toString();
        template.convertAndSend(body);
        return body.equals(template.receiveAndConvert("orders")) ? "arrived in orders" : "not routed to orders";
    }

    static void finish(String result) {
        System.out.println("result: " + result.replace('\n', ' '));
        Runtime.getRuntime().halt(0);
    }
}
