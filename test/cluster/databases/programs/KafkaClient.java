import java.time.Duration;
import java.util.Map;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/** The client of ../members.ts for Kafka. Usage: KafkaClient SERVER write WRITER | KafkaClient SERVER read */
public class KafkaClient {
  private static final String TOPIC = "orders";

  public static void main(String[] args) throws InterruptedException {
    if (args[1].equals("write")) write(args[0], args[2]);
    else read(args[0]);
  }

  private static void write(String server, String writer) throws InterruptedException {
    Map<String, Object> settings = Map.of("bootstrap.servers", server, "acks", "all");
    var producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer());
    while (true) {
      String key = writer + "-" + System.currentTimeMillis();
      producer.send(new ProducerRecord<>(TOPIC, key, ""), (metadata, error) -> {
        if (error == null) System.out.println(key);
        else System.err.println(key + ": " + error);
      });
      Thread.sleep(200);
    }
  }

  private static void read(String server) {
    Map<String, Object> settings = Map.of("bootstrap.servers", server);
    try (var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer())) {
      var partitions = consumer.partitionsFor(TOPIC).stream().map(each -> new TopicPartition(TOPIC, each.partition())).toList();
      consumer.assign(partitions);
      consumer.seekToBeginning(partitions);
      var ends = consumer.endOffsets(partitions);
      while (partitions.stream().anyMatch(each -> consumer.position(each) < ends.get(each))) {
        for (var record : consumer.poll(Duration.ofSeconds(1))) System.out.println(record.key());
      }
    }
  }
}
