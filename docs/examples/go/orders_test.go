package shop

import "testing"

func TestTotalAddsAllOrders(t *testing.T) {
	t.Parallel()
	db := sandbox(t).Client
	for _, order := range []Order{{"ada", "1", 300}, {"ada", "2", 450}} {
		if err := Place(t.Context(), db, order); err != nil {
			t.Fatal(err)
		}
	}
	if total, err := Total(t.Context(), db, "ada"); total != 750 {
		t.Errorf("total = %d, %v", total, err)
	}
}

func TestTotalStartsAtZero(t *testing.T) {
	t.Parallel()
	if total, err := Total(t.Context(), sandbox(t).Client, "ada"); total != 0 || err != nil {
		t.Errorf("total = %d, %v", total, err)
	}
}
