// ---- Raft groups --------------------------------------------------------------------------------
const raftGroups = new Table(byId('raft-groups'), 'Raft groups, as this server sees them', [
  {title: 'Group', looks: 'wide', rising: true, order: row => row.name.toLowerCase(),
    fill: (cell, row) => naming(cell, row.name, '–', row.account)},
  {title: 'Leader', looks: '', rising: true, order: row => row.leader,
    fill: (cell, row) => say(cell, row.leader || 'none')},
  {title: 'Term', looks: 'number', order: row => row.term,
    fill: (cell, row) => say(cell, String(row.term))},
  {title: 'Committed', looks: 'number minor', order: row => row.committed,
    fill: (cell, row) => say(cell, count(row.committed))},
  {title: 'Lag', looks: 'number', order: row => row.lag,
    fill: (cell, row) => say(cell, count(row.lag))},
], 4);

function showRaft(raftz) {
  const rows = Object.entries(raftz || {}).flatMap(([account, groups]) =>
    Object.entries(groups || {}).map(([name, group]) => ({
      key: account + ' ' + name, account, name: text(group?.stream) || name,
      leader: text(group?.leader_name), term: number(group?.term), lag: number(group?.lag),
      committed: number(group?.committed), fsync: group?.fsync || {},
      looks: group?.leader ? '' : 'behind'})));
  byId('raft').hidden = rows.length === 0;
  raftGroups.show(rows, 100);
  const fsync = rows[0]?.fsync || {};
  const ms = nanoseconds => (number(nanoseconds) / 1e6).toFixed(1) + ' ms';
  say(byId('raft-sum'), `fsync: last ${ms(fsync.last_ns)}, slowest ${ms(fsync.max_ns)}` +
    (number(fsync.waiting_ns) > 250e6 ? `, waiting for ${ms(fsync.waiting_ns)}` : ''));
}
