import java.nio.file.Path;
import java.util.Arrays;
import org.agrona.concurrent.UnsafeBuffer;
import seriatim.client.Client;
import seriatim.client.Command;
import seriatim.client.Config;
import seriatim.client.NewOrder;
import seriatim.messages.DefineInstrumentEncoder;
import seriatim.messages.MessageHeaderEncoder;
import seriatim.messages.Side;

/** Defines an instrument with sbe-tool's encoder, and enters an order in it. */
public final class Operator {
    public static void main(String[] arguments) throws InterruptedException {
        byte[] bytes = new byte[256];
        DefineInstrumentEncoder define = new DefineInstrumentEncoder();
        define.wrapAndApplyHeader(new UnsafeBuffer(bytes), 0, new MessageHeaderEncoder()).instrument(5).symbol("ELM");
        define.tickSize().mantissa(1).exponent((byte) -2);
        define.lotSize().mantissa(1).exponent((byte) 0);
        try (Client client = Client.connect(new Config().aeronDir(Path.of(arguments[0])))) {
            System.out.println(client.call(Command.encoded(Arrays.copyOf(bytes, define.limit()))).get(0).kind());
            System.out.println(client.call(NewOrder.limit(1, 5, Side.Buy, 1, 100)).get(0).kind());
        }
    }
}
