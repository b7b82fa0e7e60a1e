/** A pooler on these networks, as `docker container inspect` prints it. */
export function inspectedPooler(Networks: object) {
  return {
    Id: 'pooler',
    Name: '/db-rw',
    State: { Status: 'running', StartedAt: '2026-01-02T03:04:05Z', FinishedAt: '0001-01-01T00:00:00Z' },
    Config: { Labels: { 'pgraft.cluster': 'db', 'pgraft.pooler': 'primary' } },
    HostConfig: {},
    NetworkSettings: { Networks },
  };
}
