import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { type Fields, fieldsOf, listOf, numberOf, textOf } from '../api/fields.ts';
import { useSession } from '../api/session.ts';
import { useRead } from '../api/use-read.ts';
import { ActionForm, Dialog } from '../components/forms.tsx';
import { Reading, Refused } from '../components/notices.tsx';
import type { Place } from '../place.ts';
import { Rates } from './cluster-rates.tsx';
import { SaveSnapshot } from './save-snapshot.tsx';

const lookEveryMs = 2_000;

/** Page that shows the cluster's members, leader and failure tolerance. */
export function Cluster(_place: Place): JSX.Element {
  const session = useSession();
  const [cluster] = useRead(
    'members',
    async (signal) => (await session.ask('sys/cluster/members', { signal })).data,
    lookEveryMs,
  );
  return (
    <>
      <h1>Cluster</h1>
      {cluster.kind === 'refused' ? <Refused error={cluster.error} where="the members" /> : null}
      {cluster.kind === 'reading' ? <Reading what="the members" /> : null}
      {cluster.kind === 'read' ? (
        <>
          <Margin quorum={fieldsOf(cluster.value['quorum'])} />
          <Members members={Array.isArray(cluster.value['members']) ? cluster.value['members'].map(fieldsOf) : []} />
        </>
      ) : null}
      <Rates />
      <SaveSnapshot />
    </>
  );
}

/** Shows how many more nodes can fail before the cluster loses quorum. */
function Margin({ quorum }: { readonly quorum: Fields }): JSX.Element {
  const left = numberOf(quorum['failures_left']);
  const voters = listOf(quorum['voters']).length;
  const reachable = numberOf(quorum['reachable']);
  const words =
    left > 0
      ? `${left} more ${left === 1 ? 'node' : 'nodes'} can fail without loss of quorum.`
      : voters === 1
        ? 'A cluster with one voter cannot tolerate a failure.'
        : 'Another failure would lose quorum. Recover any unreachable nodes first.';
  return (
    <p class={left > 0 ? 'verdict yes' : 'verdict no'}>
      {reachable} of {voters} voters are reachable. {words}
    </p>
  );
}

function Members({ members }: { readonly members: readonly Fields[] }): JSX.Element {
  const [stepping, setStepping] = useState<string>();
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
            const name = textOf(member['name']);
            const isLeader = member['is_leader'] === true;
            return (
              <tr key={textOf(member['id'])} class={member['is_reachable'] === true ? undefined : 'away'}>
                <th scope="row" title={textOf(member['id'])}>
                  {name}
                </th>
                <td>{isLeader ? 'leader' : textOf(member['role'])}</td>
                <td>{stateOf(member)}</td>
                <td class="mono">{textOf(member['api_address'])}</td>
                <td class="buttons">
                  {isLeader && members.length > 1 ? (
                    <button type="button" class="quiet" onClick={() => setStepping(name)}>
                      Transfer leadership
                    </button>
                  ) : null}
                </td>
              </tr>
            );
          })}
        </tbody>
      </table>
      {stepping === undefined ? null : <HandOver name={stepping} onClose={() => setStepping(undefined)} />}
    </div>
  );
}

function stateOf(member: Fields): JSX.Element {
  if (member['is_reachable'] !== true)
    return <em class="gone">unreachable for {Math.round(numberOf(member['silent_ms']) / 1000)} s</em>;
  const behind = numberOf(member['entries_behind']);
  return <>{member['is_caught_up'] === true ? 'up to date' : `${behind.toLocaleString()} entries behind`}</>;
}

function HandOver({ name, onClose }: { readonly name: string; readonly onClose: () => void }): JSX.Element {
  const session = useSession();
  return (
    <Dialog title={`Transfer leadership from ${name}?`} onClose={onClose}>
      <p>Requests pause briefly during the transfer. Do this before you stop or upgrade the node.</p>
      <ActionForm
        doIt="Transfer"
        onCancel={onClose}
        onSubmit={async () => {
          await session.ask('sys/cluster/transfer', { method: 'POST', body: {} });
          onClose();
        }}
      />
    </Dialog>
  );
}
