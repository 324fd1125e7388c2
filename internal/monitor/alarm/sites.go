package alarm

import (
	"cmp"
	"fmt"
	"time"

	"github.com/ringd/ringd/internal/format/linkstatus"
	"github.com/ringd/ringd/internal/monitor/reading"
)

const (
	// siteLagMax is the replication lag to another site above which an alarm is raised. A healthy link
	// lags by only about one round trip.
	siteLagMax = time.Minute
	// siteUncomparedMax is how long two linked sites may go without a full comparison of their keys. It
	// allows the daily comparison to take two days.
	siteUncomparedMax = 72 * time.Hour
)

// siteRules defines the alarms about the replication links to other sites.
var siteRules = []*Rule{
	{
		Name:       "site_unreachable",
		Severity:   Warning,
		check:      siteUnreachable,
		Meaning:    "The replication link to another site (another cluster) is down. Both sites keep serving, and catch up when the link is back. Until then, new writes exist at only one site, and would be lost with it.",
		When:       "some keys of a linked bucket type can't be replicated, because there is no connection with the other site",
		RaiseAfter: time.Minute,
		ClearAfter: 10 * time.Second,
		Action:     "Fix the network or the other site, or unlink a site that is permanently lost.",
		Steps: []Step{
			{
				"Find out with `ringctl site list` which of the two sites dials, that is, opens the connections. Run `ringctl site status` at the dialing site: only that site knows why they fail.", "ringd_site_up",
			},
			{
				"If the link's address, CA or password has changed, run `ringctl site link` with the new one at the dialing site. If permission is denied, go to the other site, and grant the link's user access to the bucket type again.", "ringd_site_up",
			},
			{
				"If the other site is down on purpose, it may stay down for any length of time. Watch this site's disks, because it keeps some deleted and expired data until the link is back.",
				"ringd_site_lag_seconds",
			},
			{
				"If the other site is lost, let this site take over its writes. Run `ringctl site open TYPE` for each type that is linked as read-only. Run `ringctl site promote TYPE` for each strict or counter type whose home (the site in charge of its writes) was the lost site. Run `ringctl site unlink SITE` only if that site will never return.",
				"ringd_site_lag_seconds",
			},
		},
		More:    "sites.md#losing-a-site",
		Inspect: "site status",
	},
	{
		Name:       "site_differs",
		Severity:   Warning,
		check:      siteDiffers,
		Meaning:    "A bucket type is replicated one way between two sites, but the receiving site has writes or deletions of its own. These never reach the sending site, so the two sites answer differently for these keys until you act.",
		When:       "the latest comparison of two sites shows keys that differ, in a bucket type that is replicated one way",
		RaiseAfter: 10 * time.Second,
		ClearAfter: 30 * time.Second,
		Action:     "Decide whether the receiving site's own writes are to be kept or discarded.",
		Steps: []Step{
			{
				"List the keys that differ with `ringctl site mend --dry-run`. Run this command and those of step 2 at the dialing site, where the link was created.",
				"ringd_site_keys_differing",
			},
			{
				"To keep the receiving site's writes, replicate both ways with `ringctl site link SITE --direction both`. To discard them, run `ringctl site mend`.",
				"ringd_site_keys_differing",
			},
			{
				"To prevent further such writes, run `ringctl site read-only TYPE` at the receiving site.",
				"ringd_site_keys_differing",
			},
		},
		More:    "sites.md#writes-at-a-standby",
		Inspect: "site status",
	},
	{
		Name:       "site_behind",
		Severity:   Warning,
		check:      siteBehind,
		Meaning:    "The replication link to another site is up, but writes arrive late or not at all. Readers at the receiving site see old values. If the sending site were lost now, its unsent writes would be lost too.",
		When:       "a link fails to copy keys, or lags by over a minute. The alarm is also raised if the daily comparison of both sites' keys has not finished in three days. While a new link copies the existing keys, only failures count",
		RaiseAfter: 2 * time.Minute,
		ClearAfter: 30 * time.Second,
		Action:     "See whether the receiving site, the line or the link's rate holds the writes up.",
		Steps: []Step{
			{
				"If `ringctl site status` says `failing`, it shows the error. Also run `ringctl alarms` at both sites, because a link fails if a disk is full or owners are down.",
				"ringd_site_cells_failing",
			},
			{
				"If the status says `catching up`, or the last comparison of all keys (column `compared`) was days ago, raise the link's bandwidth limit with `ringctl site link SITE --rate RATE`. A link never catches up if clients write faster than that limit.",
				"ringd_site_copied_ratio",
			},
			{
				"Otherwise the network or the receiving site is too slow for the writes. Compare the link's traffic with the network's bandwidth.",
				"ringd_site_bytes_total",
			},
		},
		More:    "sites.md#watching-links",
		Inspect: "site status",
	},
	{
		Name:       "site_certificate_expiring",
		Severity:   Warning,
		check:      siteCertificateExpiring,
		Meaning:    "The replication link to another site uses a certificate or a CA that expires soon. The link copied both from their files when you set it up, so renewing the files is not enough.",
		When:       "a link's certificate, or any of its CAs, is in the last tenth of its lifetime and in its last 14 days",
		ClearAfter: 10 * time.Second,
		Action:     "Give the link the renewed files.",
		Steps: []Step{
			{
				"`ringctl site list` tells whether the certificate or a CA expires first. Get new files from the other site, which has issued them. Leave out any CA that the other site no longer uses.",
				"ringd_site_certificate_expiry_timestamp_seconds",
			},
			{
				"At the site that has raised the alarm, run `ringctl site link SITE` again. Pass all of the link's `--site-*` flags again, with the paths of the new files.", "ringd_site_up",
			},
		},
		More:    "certificates.md#links-to-other-sites",
		Inspect: "site list",
	},
	{
		Name: "site_diverged", Severity: Critical, check: siteDiverged,
		Meaning: "One of two linked sites has lost data, or was restored from a copy of its disks. ringd can't tell which site has the right keys, so it has stopped replicating a bucket type between them. Both sites keep their keys, and neither gets the other's new writes.",
		When:    "`ringctl site status` shows a linked bucket type as `stopped`", RaiseAfter: 5 * time.Second, ClearAfter: 30 * time.Second,
		Action: "Choose whose keys count. `ringctl site status` names the commands.",
		Steps: []Step{
			{
				"Run `ringctl site status`, which says what has happened, and prints the commands to keep either site's keys.",
				"ringd_site_cells_failing",
			},
			{
				"Keeping one site's keys replaces the other site's, so first export what you need from that other site. To list the keys that differ, run `ringctl site verify` at the site where the link was created.",
				"ringd_site_cells_failing",
			},
			{
				"If a site was restored from a disk copy that is older than its first link, you have to replace the site. Export its keys, link an empty cluster in its place, and import the keys that you need.", "ringd_site_up",
			},
		},
		More:    "sites.md#a-site-that-has-lost-data",
		Inspect: "site status",
	},
}

func siteUnreachable(f ruleInput) []finding {
	var down []string
	var reason string
	for _, link := range f.SiteLinks() {
		var types []string
		for _, t := range link.Types {
			if !linkstatus.IsUp(t) {
				types = append(types, t.BucketType)
				reason = cmp.Or(reason, t.Error)
			}
		}
		if len(types) > 0 {
			down = append(down, fmt.Sprintf("%s (%s)", link.Site, joinNames(types)))
		}
	}
	return about("", len(down) > 0, "no connection with site %s%s",
		joinNames(down), suffix("first error", reading.Cause(reason)))
}

func siteCertificateExpiring(f ruleInput) []finding {
	var due []string
	for _, link := range f.SiteLinks() {
		if e := link.FirstExpiry; e != nil && f.Time.After(e.RenewBy.AsTime()) {
			due = append(due, linkstatus.Expiry(link))
		}
	}
	return about("", len(due) > 0, "%s", joinNames(due))
}

func siteDiverged(f ruleInput) []finding {
	var stopped []string
	for _, flow := range linkstatus.Flows(f.SiteLinks()) {
		if flow.State() == linkstatus.Stopped {
			stopped = append(stopped, flow.Name())
		}
	}
	return about("", len(stopped) > 0, "bucket type %s has stopped, because a site has lost data", joinNames(stopped))
}

func siteDiffers(f ruleInput) []finding {
	var differing []string
	for _, flow := range linkstatus.Flows(f.SiteLinks()) {
		if flow.KeysDiffering > 0 {
			differing = append(differing, fmt.Sprintf("%s (%s)", flow.Name(), flow.Differences()))
		}
	}
	return about("", len(differing) > 0, "bucket type %s", joinNames(differing))
}

func siteBehind(f ruleInput) []finding {
	var behind []string
	var reason string
	for _, flow := range linkstatus.Flows(f.SiteLinks()) {
		since, wasCompared := flow.SinceCompared(f.Time)
		switch state, lag := flow.State(), flow.Lag.AsDuration(); {
		case state == linkstatus.Stopped, state == linkstatus.Down, state == linkstatus.FirstCopy:
		case state == linkstatus.Failing:
			behind = append(behind, flow.Name()+" fails")
			reason = cmp.Or(reason, flow.Problem())
		case lag > siteLagMax:
			behind = append(behind, fmt.Sprintf("%s is %s behind", flow.Name(), formatDuration(lag)))
		case wasCompared && since > siteUncomparedMax && !flow.Type.Strict: // a mirror needs no daily comparison
			behind = append(behind, fmt.Sprintf("%s was last compared %s ago", flow.Name(), formatDuration(since)))
		}
	}
	return about("", len(behind) > 0, "bucket type %s%s", joinNames(behind), suffix("first error", reason))
}
