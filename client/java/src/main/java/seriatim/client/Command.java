package seriatim.client;

/**
 * A command of a session: an {@link OrderCommand}, or any other message in its SBE encoding. The client copies a
 * command before the method that takes it returns.
 */
public abstract sealed class Command permits OrderCommand, Command.Encoded {
    Command() {}

    /**
     * Returns the command for an SBE message with its header, such as an operator's. The package
     * {@code seriatim.messages} has the encoders, which need Agrona.
     */
    public static Command encoded(byte[] message) {
        return new Encoded(message.clone());
    }

    abstract Wire.Writer write(Wire.Writer out);

    static final class Encoded extends Command {
        private final byte[] message;

        private Encoded(byte[] message) {
            this.message = message;
        }

        @Override
        Wire.Writer write(Wire.Writer out) {
            return out.flag(false).bytes(message);
        }
    }
}
