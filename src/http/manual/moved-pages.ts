/** For each page of the manual, the pages of 0.6.0 that it replaces. */
const FORMER_PAGES: Readonly<Record<string, readonly string[]>> = {
  "guide/clients": ["tasks/clients-and-servers"],
  "guide/failover": ["failover", "return", "tasks/keep-data-in-region", "tasks/prefer-own-cluster"],
  "guide/incident": ["incident", "tasks/pause-checks"],
  "guide/install": ["install"],
  "guide/maintain": ["tasks/drain", "tasks/replace-cluster", "uninstall", "upgrade"],
  "guide/production": ["production"],
  "guide/services": ["attach", "services"],
  "guide/tutorial": ["tutorial"],
  "reference/changelog": ["changelog"],
  "reference/checks": ["checks"],
  "reference/commands": ["commands"],
  "reference/dns": ["dns", "names"],
  "reference/glossary": ["concepts"],
  "reference/outages": ["reference/lost-gossip"],
  "reference/problems": ["problems"],
  "reference/regions": ["locality"],
  "reference/rules": ["how-it-decides", "reserve", "shares"],
  "reference/security": ["security"],
  "reference/settings": ["settings"],
  "topics/certificates": ["certificates", "join"],
  "topics/databases": ["statefulsets", "tasks/active-passive", "tasks/postgresql", "virtual-machines"],
  "topics/game-day": ["game-day"],
  "topics/install-options": ["helm", "install-options", "kustomize", "releases"],
  "topics/manifests": ["manifests"],
  "topics/migrate": ["tasks/migrate"],
  "topics/monitoring": ["monitoring", "reference/http", "tracing"],
  "topics/network-policies": ["tasks/network-policy"],
  "topics/networks": ["networks"],
  "topics/outside": ["outside"],
  "topics/platforms": ["requirements", "support"],
  "topics/troubleshooting": ["developers", "troubleshooting"],
  "topics/tunnel": ["tasks/connect-two-sites"],
  "topics/xds": ["xds"],
};

/** Maps the former path of a page to its present one. Scripts, and the messages of older daemons, still name the former paths. */
export const MOVED_PAGES: ReadonlyMap<string, string> = new Map(
  Object.entries(FORMER_PAGES).flatMap(([page, formerPages]) =>
    formerPages.map((former) => [`deploy/manual/${former}.md`, `deploy/manual/${page}.md`] as const),
  ),
);
