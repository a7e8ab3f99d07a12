// Package quota says what a tenant may have. Who keeps tenants within it is package quotaactor.
package quota
