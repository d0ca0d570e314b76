package plan

import (
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/compare/upgrade"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/screen"
	"github.com/deploy-ssh/deploy-ssh/internal/screen/screentest"
)

func TestUpgrades(t *testing.T) {
	db, web, unchecked := switching("db"), switching("web"), switching("unchecked")
	db.Upgrades = []upgrade.Upgrade{{Service: "postgresql", Program: "postgresql", Before: "16.4", After: "17.2", Major: true}}
	web.Upgrades = []upgrade.Upgrade{{Service: "mysql", Program: "mariadb", Before: "11.4.1", After: "11.4.2"}}
	revert := switching("revert")
	revert.Upgrades = []upgrade.Upgrade{{Service: "shop", Program: "shop", Before: "1.9", After: "1.7", Downgrade: true}}
	revert.KeepsUpgrade = true
	db.KeepsUpgrade, unchecked.KeepsUpgrade = true, true
	text := plannedText([]report.Planned{db, web, revert, unchecked}, report.Summary{}, screen.Layout{Width: 80})
	screentest.Golden(t, "testdata/plan-upgrades.txt", []byte(text))
}
