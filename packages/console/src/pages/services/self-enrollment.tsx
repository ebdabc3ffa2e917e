import { words } from '@lockstep/contract/command-line';
import type { HostEnrollmentRule } from '@lockstep/reports/service-reports';
import type { JSX } from 'preact';
import { formatCommand } from '../../api/command-line.ts';
import { listKeys } from '../../api/pki.ts';
import { useSession } from '../../api/session.ts';
import { useQuery } from '../../api/use-query.ts';
import { QueryResult } from '../../components/query-result.tsx';
import { type Columns, PagedTable } from '../../reports/paged-list.tsx';

type ListedRule = HostEnrollmentRule & { readonly group: string };

const ruleColumns: Columns<ListedRule> = {
  Group: ({ group }) => group,
  'Auth mount': ({ auth_mount: mount }) => mount || <small class="gone">disabled</small>,
  Role: ({ role }) => role,
  'Most hosts': ({ max_hosts: max }) => max,
  'Removes silent hosts': ({ remove_after: seconds }) =>
    seconds === 0 ? 'never' : `after ${Math.ceil(seconds / 60)} minutes`,
};

/** Shows which machines may enroll themselves, and which may not. */
export function SelfEnrollment({ intervalMs }: { readonly intervalMs: number }): JSX.Element {
  const session = useSession();
  const listRules = async (signal: AbortSignal): Promise<readonly ListedRule[]> => {
    const listed: ListedRule[] = [];
    for (const group of await listKeys(session, 'sys/enrollment-rules', signal)) {
      const { data } = await session.request(`sys/enrollment-rules/${encodeURIComponent(group)}`, { signal });
      listed.push({ ...(data as HostEnrollmentRule), group });
    }
    return listed;
  };
  const [rules] = useQuery('enrollment-rules', listRules, intervalMs);
  const [barred] = useQuery('barred-hosts', (signal) => listKeys(session, 'sys/hosts/barred', signal), intervalMs);
  const barredColumns: Columns<string> = {
    Host: (name) => <code>{name}</code>,
    'To let it enroll again': (name) => <code>{formatCommand('host allow', session.namespace, words`${name}`)}</code>,
  };
  return (
    <>
      <QueryResult query={rules} resource="the enrollment rules">
        {(items) => (
          <PagedTable
            title="Enrollment rules"
            empty="No host group has an enrollment rule."
            source={{ items, total: items.length }}
            columns={ruleColumns}
          />
        )}
      </QueryResult>
      <QueryResult query={barred} resource="the barred hosts">
        {(items) => (
          <PagedTable
            title="Removed by hand"
            empty="No host is barred."
            source={{ items, total: items.length }}
            columns={barredColumns}
          />
        )}
      </QueryResult>
    </>
  );
}
