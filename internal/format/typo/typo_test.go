package typo

import "testing"

func TestAlike(t *testing.T) {
	for names, want := range map[[2]string]bool{
		{"zone", "zone"}: true, {"zone", "zones"}: true, {"zone", "one"}: true, {"zone", "zome"}: true, {"zone", "znoe"}: true,
		{"name", "node"}: false, {"zone", "zo"}: false, {"x", "y"}: false, {"x", ""}: false,
	} {
		if Alike(names[0], names[1]) != want || Alike(names[1], names[0]) != want {
			t.Errorf("%q: want %t", names, want)
		}
	}
}
