package event

// Events about links to other sites. The member that watches the links reports them.
var (
	SiteCopied   = info("site_copied", "the first copy of a bucket type between two sites is complete")
	SiteLinkDown = warning("site_link_down",
		"the link to another site is down: both sites keep serving, and catch up when it is back")
	SiteLinkUp = info("site_link_up", "the link to another site is up")
)
