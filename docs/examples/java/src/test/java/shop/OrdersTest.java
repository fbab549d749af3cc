package shop;

import static org.junit.jupiter.api.Assertions.assertEquals;

import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

class OrdersTest {
    @RegisterExtension
    final Sandbox sandbox = new Sandbox();

    @Test
    void totalAddsAllOrders() {
        var orders = new Orders(sandbox.enhanced, Sandbox.getenv("ORDERS_TABLE"));
        orders.place("ada", "1", 300);
        orders.place("ada", "2", 450);
        assertEquals(750, orders.total("ada"));
    }

    @Test
    void totalStartsAtZero() {
        assertEquals(0, new Orders(sandbox.enhanced, Sandbox.getenv("ORDERS_TABLE")).total("ada"));
    }
}
