// Package plan has the screens of the verb plan, and of the question before a deploy.
package plan
