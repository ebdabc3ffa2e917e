import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { type JsonObject, asObject, asStringArray, asNumber, asString } from '../api/fields.ts';
import { useSession } from '../api/session.ts';
import { useQuery } from '../api/use-query.ts';
import { ActionForm, Dialog } from '../components/forms.tsx';
import { LoadingIndicator, ApiErrorNotice } from '../components/notices.tsx';
import type { HashRoute } from '../router.ts';
import { IfAllowed } from '../components/if-allowed.tsx';
import { NodeMetricsCharts } from './cluster-rates.tsx';
import { RegionsSection } from './cluster-regions.tsx';
import { sendRequest } from '../api/request.ts';
import { downloadFile } from '../components/download.ts';
import { ActionButton } from '../components/action.tsx';
import { CheckTime } from '../components/check-time.tsx';

const pollIntervalMs = 2_000;

/** Page that shows the cluster's members, leader and failure tolerance. */
export function ClusterPage(_route: HashRoute): JSX.Element {
  const session = useSession();
  const [cluster] = useQuery(
    'members',
    async (signal) => (await session.request('sys/cluster/members', { signal })).data,
    pollIntervalMs,
  );
  return (
    <>
      <h1>Cluster</h1>
      <CheckTime query={cluster} />
      {cluster.kind === 'failed' ? <ApiErrorNotice error={cluster.error} resource="the members" /> : null}
      {cluster.kind === 'loading' ? <LoadingIndicator resource="the members" /> : null}
      {cluster.kind === 'loaded' ? (
        <>
          <FailureTolerance quorum={asObject(cluster.value['quorum'])} />
          <Members members={Array.isArray(cluster.value['members']) ? cluster.value['members'].map(asObject) : []} />
        </>
      ) : null}
      <IfAllowed path="sys/regions" to="read">
        <RegionsSection />
      </IfAllowed>
      <IfAllowed path="sys/metrics" to="read">
        <NodeMetricsCharts />
      </IfAllowed>
      <IfAllowed path="sys/storage/raft/snapshot" to="read">
        <SaveSnapshotSection />
      </IfAllowed>
    </>
  );
}

/** Shows how many more nodes can fail before the cluster loses quorum. */
function FailureTolerance({ quorum }: { readonly quorum: JsonObject }): JSX.Element {
  const left = asNumber(quorum['failures_left']);
  const voters = asStringArray(quorum['voters']).length;
  const reachable = asNumber(quorum['reachable']);
  const message =
    left > 0
      ? `${left} more ${left === 1 ? 'node' : 'nodes'} can fail without loss of quorum.`
      : voters === 1
        ? 'A cluster with one voter cannot tolerate a failure.'
        : `Another failure would lose quorum. ${reachable < voters ? 'Recover the unreachable voters first' : 'Add a voter'}.`;
  return (
    <p class={left > 0 ? 'verdict yes' : 'verdict no'}>
      {reachable} of {voters} voters are reachable. {message}
    </p>
  );
}

function Members({ members }: { readonly members: readonly JsonObject[] }): JSX.Element {
  const [transferFrom, setTransferFrom] = useState<JsonObject>();
  const hasOtherVoter = members.some((one) => one['role'] === 'voter' && one['is_leader'] !== true);
  return (
    <div class="wide-table">
      <table>
        <thead>
          <tr>
            <th>Node</th>
            <th>Role</th>
            <th>State</th>
            <th>Address</th>
            <th aria-label="Actions" />
          </tr>
        </thead>
        <tbody>
          {members.map((member) => {
            const name = asString(member['name']);
            const isLeader = member['is_leader'] === true;
            return (
              <tr key={asString(member['id'])} class={member['is_reachable'] === true ? undefined : 'unreachable'}>
                <th scope="row" title={asString(member['id'])}>
                  {name}
                </th>
                <td>{isLeader ? 'leader' : asString(member['role'])}</td>
                <td>{renderMemberState(member)}</td>
                <td class="mono">{asString(member['api_address'])}</td>
                <td class="buttons">
                  {isLeader && hasOtherVoter ? (
                    <IfAllowed path="sys/cluster/transfer">
                      <button type="button" class="quiet" onClick={() => setTransferFrom(member)}>
                        Transfer leadership
                      </button>
                    </IfAllowed>
                  ) : null}
                </td>
              </tr>
            );
          })}
        </tbody>
      </table>
      {transferFrom === undefined ? null : (
        <TransferLeadershipDialog
          id={asString(transferFrom['id'])}
          name={asString(transferFrom['name'])}
          isLeader={members.some((one) => one['id'] === transferFrom['id'] && one['is_leader'] === true)}
          onClose={() => setTransferFrom(undefined)}
        />
      )}
    </div>
  );
}

function renderMemberState(member: JsonObject): JSX.Element {
  if (member['is_reachable'] !== true) {
    // Null if the current leader has had no contact with the member.
    const silentMs = member['last_contact_ms'];
    const duration = typeof silentMs === 'number' ? ` for ${Math.round(silentMs / 1000)} s` : '';
    return <em class="gone">unreachable{duration}</em>;
  }
  const behind = asNumber(member['entries_behind']);
  const reason = asString(member['unhealthy_reason']);
  if (reason !== '') return <em class="gone">{reason}</em>;
  return <>{member['is_caught_up'] === true ? 'up to date' : `${behind.toLocaleString()} entries behind`}</>;
}

function TransferLeadershipDialog({
  id,
  name,
  isLeader,
  onClose,
}: {
  readonly id: string;
  readonly name: string;
  readonly isLeader: boolean;
  readonly onClose: () => void;
}): JSX.Element {
  const session = useSession();
  return (
    <Dialog title={`Transfer leadership from ${name}?`} onClose={onClose}>
      <p>Requests pause briefly during the transfer. Do this before you stop or upgrade the node.</p>
      {isLeader ? null : <p role="status">{name} is no longer the leader.</p>}
      <ActionForm
        submitLabel="Transfer"
        isReady={isLeader}
        onCancel={onClose}
        onSubmit={async () => {
          await session.request('sys/cluster/transfer', {
            method: 'POST',
            precondition: { exempt: 'in-body' },
            body: { if_leader_id: id },
          });
          onClose();
        }}
      />
    </Dialog>
  );
}

/** Renders a button that downloads an encrypted snapshot of the cluster state. */
function SaveSnapshotSection(): JSX.Element {
  const { credentials } = useSession();
  const save = async (): Promise<void> => {
    const response = await sendRequest('sys/storage/raft/snapshot', credentials);
    downloadFile(`lockstep-${new Date().toISOString().slice(0, 16).replace(':', '')}.snapshot`, await response.blob());
  };
  return (
    <section>
      <h2>Snapshot</h2>
      <p>
        A snapshot contains all cluster data. Only this cluster's seals can decrypt it. Store it outside the cluster.
      </p>
      <ActionButton isPrimary onAction={save}>
        Save a snapshot
      </ActionButton>
    </section>
  );
}
