package shop;

import software.amazon.awssdk.enhanced.dynamodb.*;
import software.amazon.awssdk.enhanced.dynamodb.mapper.annotations.*;
import software.amazon.awssdk.enhanced.dynamodb.model.QueryConditional;

/** Keeps orders. {@link #total} has a bug that {@code trinamo run --chaos} finds. */
public class Orders {
    private final DynamoDbTable<Order> table;

    public Orders(DynamoDbEnhancedClient client) {
        this(client, System.getenv("ORDERS_TABLE"));
    }

    public Orders(DynamoDbEnhancedClient client, String tableName) {
        table = client.table(tableName, TableSchema.fromBean(Order.class));
    }

    public void place(String customer, String id, int cents) {
        var order = new Order();
        order.setCustomer(customer);
        order.setId(id);
        order.setCents(cents);
        table.putItem(order);
    }

    /** Reads only the first page of the orders. */
    public int total(String customer) {
        var ofCustomer = QueryConditional.keyEqualTo(key -> key.partitionValue(customer));
        var page = table.query(query -> query.queryConditional(ofCustomer).consistentRead(true)).iterator().next();
        return page.items().stream().mapToInt(Order::getCents).sum();
    }

    @DynamoDbBean
    public static class Order {
        private String customer, id;
        private int cents;

        @DynamoDbPartitionKey
        public String getCustomer() { return customer; }
        public void setCustomer(String customer) { this.customer = customer; }

        @DynamoDbSortKey
        public String getId() { return id; }
        public void setId(String id) { this.id = id; }

        public int getCents() { return cents; }
        public void setCents(int cents) { this.cents = cents; }
    }
}
