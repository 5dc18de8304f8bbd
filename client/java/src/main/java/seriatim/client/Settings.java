package seriatim.client;

import java.util.HashMap;
import java.util.Map;
import java.util.Objects;
import java.util.function.Consumer;

/** The settings that a program has set, by name. It is immutable. The native library has the defaults and checks. */
final class Settings {
    static final Settings NONE = new Settings(Map.of());

    private final Map<String, Consumer<Wire.Writer>> values;

    private Settings(Map<String, Consumer<Wire.Writer>> values) {
        this.values = values;
    }

    Settings text(String name, String value) {
        Objects.requireNonNull(value, name);
        return with(name, out -> out.text(value));
    }

    Settings number(String name, long value) {
        return with(name, out -> out.number(value));
    }

    Settings with(String name, Consumer<Wire.Writer> value) {
        Map<String, Consumer<Wire.Writer>> changed = new HashMap<>(values);
        changed.put(name, value);
        return new Settings(changed);
    }

    Wire.Writer encode() {
        return new Wire.Writer().list(values.keySet(), (out, name) -> values.get(name).accept(out.text(name)));
    }
}
