import java.nio.file.*;
import java.util.Arrays;
import java.util.zip.*;

/** Unpacks a ZIP file with Java's stream reader, and checks that its other reader agrees. */
class Unzip {
  public static void main(String[] args) throws Exception {
    try (var stream = new ZipInputStream(Files.newInputStream(Path.of(args[0]))); var file = new ZipFile(args[0])) {
      for (ZipEntry entry; (entry = stream.getNextEntry()) != null; ) {
        byte[] bytes = stream.readAllBytes();
        if (!Arrays.equals(bytes, file.getInputStream(file.getEntry(entry.getName())).readAllBytes()))
          throw new ZipException("the readers disagree on " + entry.getName());
        Path path = Path.of(args[1], entry.getName());
        Files.createDirectories(path.getParent());
        Files.write(path, bytes);
      }
    }
  }
}
