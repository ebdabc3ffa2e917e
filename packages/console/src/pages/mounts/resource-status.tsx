import type { JSX } from 'preact';
import { asString, type JsonObject } from '../../api/fields.ts';
import { useSession } from '../../api/session.ts';
import { useQuery } from '../../api/use-query.ts';
import { QueryResult } from '../../components/query-result.tsx';
import { Warnings } from '../../components/response-fields.tsx';
import { RelativeTime } from '../../components/time.tsx';
import { encodePath } from '../../api/request.ts';
import { getResourcePath, type ResourceRef } from '../../forms/resources.ts';

const pollIntervalMs = 30_000;

type StatusView = (props: { readonly stored: JsonObject }) => JSX.Element;

/** Shows the progress of what the cluster does for a resource in the background. Most resources have none. */
export function ResourceStatus(props: {
  readonly resource: ResourceRef;
  readonly stored: JsonObject;
}): JSX.Element | null {
  const path = getResourcePath(props.resource);
  if ('waiting_for' in props.stored) return <PolledStatus path={path} View={CertificateStatus} />;
  if ('last_fetch_error' in props.stored && asString(props.stored['endpoint_url']) !== '')
    return <PolledStatus path={path} View={FederationStatus} />;
  return null;
}

/** Has its own query, so that the page's buttons keep naming the state that its form shows. */
function PolledStatus({ path, View }: { readonly path: string; readonly View: StatusView }): JSX.Element {
  const { request } = useSession();
  const [query] = useQuery(path, (signal) => request(encodePath(path), { signal }), pollIntervalMs);
  return (
    <QueryResult query={query} resource="the status" showsCheckTime>
      {({ data }) => <View stored={data} />}
    </QueryResult>
  );
}

function FederationStatus({ stored }: { readonly stored: JsonObject }): JSX.Element {
  const fetched = asString(stored['cached_bundle_fetched_at']);
  const error = asString(stored['last_fetch_error']);
  return (
    <>
      <p class="notes">
        <span>Bundle fetched {fetched === '' ? <b>never</b> : <RelativeTime time={fetched} />}</span>
      </p>
      <Warnings warnings={error === '' ? [] : [`The last fetch failed: ${error}`]} />
    </>
  );
}

/** Shows the state of a public certificate, and what its order waits for. */
function CertificateStatus({ stored }: { readonly stored: JsonObject }): JSX.Element {
  const { state, expires, renews, waiting_for: waitingFor, last_error: lastError } = stored;
  const problems = [
    asString(waitingFor) === '' ? '' : `The order waits for ${asString(waitingFor)}.`,
    asString(lastError) === '' ? '' : `Last error: ${asString(lastError)}`,
  ];
  return (
    <>
      <p class="notes">
        <span>
          State <b>{asString(state)}</b>
        </span>
        {asString(expires) === '' ? null : (
          <span>
            Expiry <RelativeTime time={asString(expires)} />
          </span>
        )}
        {state === 'valid' ? (
          <span>
            Renewal <RelativeTime time={asString(renews)} />
          </span>
        ) : null}
      </p>
      <Warnings warnings={problems.filter((text) => text !== '')} />
    </>
  );
}
