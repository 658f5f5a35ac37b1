// Prints the checksums for TestResultsAreJavas. Run it with: java Sums.java
import java.nio.ByteBuffer;
import java.util.function.DoubleSupplier;
import java.util.zip.CRC32;

long state;

long bits() {
    state = state * 6364136223846793005L + 1442695040888963407L;
    return state ^ state >>> 29;
}

final double[] edges = {
    0, -0.0, 1, -1, 2, -2, 0.5, -0.5, 3, -3, 10, 1e22, 1 / 0.0, -1 / 0.0, Double.longBitsToDouble(0x7ff8000000000001L),
    Double.MAX_VALUE, -Double.MAX_VALUE, 0x1p-1074, 0x1p-1022, 1024, -1074, -1075, 0x1p31, 0x1p53, 0x1p-28,
    0x1.62e42fefa39efp9, -0x1.74910d52d3051p9, 0x1.62e42p-2, 0x1.0a2b2p0, 0x1.6a09cp0, 0x1.6147ap0, 0x1.6b851p0,
    0x1.3988ep0, 0x1.bb67ap0,
};

double next() {
    int kind = (int) (bits() >>> 61);
    double edge = edges[(int) ((bits() >>> 33) % edges.length)];
    long signed = bits();
    long near = signed >> (20 + (bits() >>> 33) % 44);
    return switch (kind) {
        case 0 -> Double.longBitsToDouble(signed);
        case 1 -> edge;
        case 2 -> Double.longBitsToDouble(Double.doubleToRawLongBits(edge) + near);
        case 3 -> Double.longBitsToDouble(Double.doubleToRawLongBits(1) + near);
        case 4 -> near;
        case 5 -> (signed >> 11) / 0x1p52 * 750;
        case 6 -> (signed >> 50) / 100.0;
        default -> (signed >> 11) / 0x1p50;
    };
}

void print(String name, DoubleSupplier f) {
    state = 0;
    var sum = new CRC32();
    for (int i = 0; i < 1_000_000; i++) {
        sum.update(ByteBuffer.allocate(8).putLong(Double.doubleToLongBits(f.getAsDouble())).array());
    }
    System.out.printf("%s 0x%08x%n", name, sum.getValue());
}

void main() {
    print("exp", () -> StrictMath.exp(next()));
    print("log", () -> StrictMath.log(next()));
    print("log2", () -> StrictMath.log(next()) / StrictMath.log(2));
    print("log10", () -> StrictMath.log10(next()));
    print("pow", () -> StrictMath.pow(next(), next()));
}
