import type { JSX } from 'preact';
import { asNumber, asObjectArray, asString, asStringArray, type JsonObject } from '../api/fields.ts';
import { useSession } from '../api/session.ts';
import { type QueryState, useQuery } from '../api/use-query.ts';
import { ApiErrorNotice } from '../components/notices.tsx';
import { CheckTime } from '../components/check-time.tsx';

const pollIntervalMs = 2_000;
/** Each check calls the KMS from every member, and waits for those that are unreachable. */
const sealCheckIntervalMs = 30_000;

/** Shows each region's role, lag and seals. Renders nothing if no member has a region. */
export function RegionsSection(): JSX.Element | null {
  const session = useSession();
  const [status] = useQuery(
    'regions',
    async (signal) => (await session.request('sys/regions', { signal })).data,
    pollIntervalMs,
  );
  if (status.kind === 'failed') return <ApiErrorNotice error={status.error} resource="the regions" />;
  if (status.kind !== 'loaded') return null;
  const regions = asObjectArray(status.value['regions']);
  if (regions.length === 0) return null;
  const target = asString(status.value['next_primary']) || asString(status.value['primary']);
  return (
    <section>
      <h2>Regions</h2>
      <CheckTime query={status} />
      {status.value['is_switching'] === true ? <p class="verdict no">A switch to {target} is in progress.</p> : null}
      <RegionTable regions={regions} />
    </section>
  );
}

function RegionTable({ regions }: { readonly regions: readonly JsonObject[] }): JSX.Element {
  const session = useSession();
  const [seals] = useQuery(
    'seals',
    async (signal) => (await session.request('sys/regions', { query: { check_seals: 'true' }, signal })).data,
    sealCheckIntervalMs,
  );
  return (
    <div class="wide-table">
      <table>
        <thead>
          <tr>
            <th>Region</th>
            <th>Role</th>
            <th>Nodes</th>
            <th>Lag</th>
            <th>Unseals alone</th>
          </tr>
        </thead>
        <tbody>{regions.map((region) => renderRegion(region, seals))}</tbody>
      </table>
    </div>
  );
}

function renderRegion(region: JsonObject, seals: QueryState<JsonObject>): JSX.Element {
  const name = asString(region['name']);
  const entries = asNumber(region['lag_entries']).toLocaleString();
  return (
    <tr key={name}>
      <th scope="row">{name}</th>
      <td>{asString(region['role'])}</td>
      <td>{asObjectArray(region['members']).map(renderMember)}</td>
      <td>
        {entries} entries, {asNumber(region['lag_seconds'])} s
      </td>
      <td>{renderSeals(seals, name)}</td>
    </tr>
  );
}

function renderMember(member: JsonObject): JSX.Element {
  const name = asString(member['name']);
  const problem = member['is_reachable'] === true ? member['is_sealed'] === true && 'sealed' : 'unreachable';
  return (
    <div key={name}>
      {name} {problem === false ? null : <em class="gone">{problem}</em>}
    </div>
  );
}

function renderSeals(seals: QueryState<JsonObject>, name: string): JSX.Element {
  if (seals.kind === 'failed') return <em class="gone">unknown: {seals.error.message}</em>;
  const regions = seals.kind === 'loaded' ? asObjectArray(seals.value['regions']) : [];
  const region = regions.find((one) => one['name'] === name);
  if (region === undefined) return <>checking…</>;
  return (
    <>
      {region['can_unseal_alone'] === true ? 'yes' : <em class="gone">no</em>}
      {asStringArray(region['seal_problems']).map((problem) => (
        <div key={problem}>{problem}</div>
      ))}
      <div>
        <CheckTime query={seals} />
      </div>
    </>
  );
}
