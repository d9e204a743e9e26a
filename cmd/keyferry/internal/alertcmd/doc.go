// Package alertcmd has the commands that say how the cluster is doing: "status", "alerts" and "notifications".
package alertcmd
