// Package alarms has only tests. They judge the alarms of ringd from outside, in real processes.
//
// TestAlarms raises every alarm of the runbook by causing its problem, and clears it by fixing the
// problem. Where "ringctl status" advises commands that end an alarm, the test types them word for word.
// It logs a table with the times that both took. By default, the alarms wait for a small
// share of their real times. This takes the real times, and a little more than half an hour:
//
//	go test ./tests/alarms -v -run TestAlarms -parallel 30 -timeout 1h -alarms.patience 1
//
// TestQuiet shows that ordinary load, a rolling restart and a join raise no alarm. It runs only on request:
//
//	go test ./tests/alarms -v -run TestQuiet -timeout 2h -alarms.quiet 1h
//
// TestRollingRestart shows that restarts which wait for "ringctl ok-to-stop" fail no request.
//
// The scenarios with a faulty disk need root and /dev/fuse, and are skipped without them.
package alarms
