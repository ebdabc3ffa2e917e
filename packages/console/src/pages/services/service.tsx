import { isJsonObject } from '@lockstep/contract/json';
import type { Service, ServiceCheck, ServiceCheckStep, ServiceFile } from '@lockstep/reports/service-reports';
import type { JSX } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import { asObject, asString } from '../../api/fields.ts';
import { checkService, describePlace, findServiceVersion, readService, readServiceStatus } from '../../api/services.ts';
import { useSession } from '../../api/session.ts';
import { useQuery } from '../../api/use-query.ts';
import { Breadcrumbs } from '../../components/navigation.tsx';
import { QueryResult } from '../../components/query-result.tsx';
import { RelativeTime } from '../../components/time.tsx';
import { PrincipalLink } from '../../reports/links.tsx';
import { type Columns, PagedTable } from '../../reports/paged-list.tsx';
import { buildLink } from '../../router.ts';
import { CheckResult, ResultLabel } from './check.tsx';
import { ServiceYaml } from './definition.tsx';
import { DeliveryLines } from './delivery.tsx';
import { Credentials, Denials, Instances } from './status.tsx';
import { HaltedRollout } from './halted-rollout.tsx';
import { CheckTime } from '../../components/check-time.tsx';
import type { Seen } from '../../api/precondition.ts';
import { ServiceActions } from './change-service.tsx';
import { Details, useTeamView } from './details.tsx';

/** A check connects to the service's databases. */
const checkIntervalMs = 30_000;
/** Agents report some seconds after a repair. */
const recheckIntervalMs = 5_000;

/** Page that shows whether a service gets what it needs, where it runs, and how to deliver its secrets. */
export function ServicePage({ name }: { readonly name: string }): JSX.Element {
  const { request } = useSession();
  const [service, refresh] = useQuery(name, (signal) => readService(request, name, signal));
  // `ServiceDetails` refreshes the page, but a failure removes it.
  useEffect(() => {
    if (service.kind !== 'failed' || service.error.status === 403) return undefined;
    const timer = setTimeout(refresh, checkIntervalMs);
    return () => clearTimeout(timer);
  }, [service]);
  return (
    <>
      <Breadcrumbs links={[{ name: 'Services', href: buildLink('services') }]} current={name} />
      <QueryResult query={service} resource="this service">
        {(value) => <ServiceDetails seen={value} onRefresh={refresh} />}
      </QueryResult>
    </>
  );
}

function ServiceDetails(props: { readonly seen: Seen<Service>; readonly onRefresh: () => void }): JSX.Element {
  const service = props.seen.value;
  const { name } = service;
  const { request } = useSession();
  const [check, refreshCheck] = useQuery(name, (signal) => checkService(request, name, signal));
  const [status, refreshStatus] = useQuery(name, (signal) => readServiceStatus(request, name, signal));
  const rollout = status.kind === 'loaded' ? status.value.rollout : undefined;
  const refresh = (): void => {
    props.onRefresh();
    refreshCheck();
    refreshStatus();
  };
  const [hasRepaired, setRepaired] = useState(false);
  const onRepaired = (): void => {
    setRepaired(true);
    refresh();
  };
  useEffect(() => {
    if (check.kind === 'loading' || (check.kind === 'loaded' ? check.isOverdue : check.error.status === 403))
      return undefined;
    const isRecovering = hasRepaired && check.kind === 'loaded' && !check.value.ok;
    // A refresh could remove the part of the page that has opened a dialog.
    const poll = (): void => {
      if (document.querySelector('dialog[open]') === null) refresh();
    };
    const timer = setInterval(poll, isRecovering ? recheckIntervalMs : checkIntervalMs);
    return () => clearInterval(timer);
  }, [hasRepaired, check]);
  return (
    <>
      <header class="title">
        <h1 class="mono">{name}</h1>
        <span class="buttons">
          <CheckTime query={check} />
          <button type="button" class="quiet" onClick={refresh}>
            Check again
          </button>
          <ServiceActions seen={props.seen} onChange={onRepaired} />
        </span>
      </header>
      <Summary service={service} />
      {rollout?.state === 'halted' ? (
        <HaltedRollout key={rollout.newest.id} name={name} rollout={rollout} onChange={refresh} />
      ) : null}
      <QueryResult query={check} resource="the check">
        {(value) => <CheckResult check={value} onChange={onRepaired} />}
      </QueryResult>
      <QueryResult query={status} resource="the status">
        {(value) => <Denials status={value} />}
      </QueryResult>
      <Secrets service={service} check={check.kind === 'loaded' ? check.value : undefined} />
      {status.kind === 'loaded' ? <Instances service={service} status={status.value} /> : null}
      <DeliveryLines service={service} />
      <Details>
        {status.kind === 'loaded' ? <Credentials service={service} status={status.value} /> : null}
        <ServiceYaml name={name} definition={service} />
      </Details>
    </>
  );
}

function Summary({ service }: { readonly service: Service }): JSX.Element {
  const { name, owner, runs_on: runsOn, version, updated_time: updatedTime, peers = [] } = service;
  const place = describePlace(runsOn);
  const { request } = useSession();
  const isTeamView = useTeamView();
  const [history] = useQuery(`${name} ${version}`, (signal) => findServiceVersion(request, name, version, signal));
  const author = history.kind === 'loaded' ? (history.value?.author ?? '') : '';
  return (
    <p class="notes">
      {isTeamView ? null : (
        <span>
          Owner{' '}
          <b>
            <PrincipalLink path={`identity/group/name/${owner}`} name={owner} />
          </b>
        </span>
      )}
      <span>
        {place.kind} <b>{place.name}</b>
      </span>
      {peers.length === 0 ? null : (
        <span>
          Peers{' '}
          {peers.map((peer, index) => (
            <span key={peer}>
              {index === 0 ? '' : ', '}
              <a href={buildLink('services', [peer])}>{peer}</a>
            </span>
          ))}
        </span>
      )}
      <span>
        Version <b>{version}</b>, changed <RelativeTime time={updatedTime} />
        {author === '' ? null : (
          <>
            {' '}
            by <bdi>{author}</bdi>
          </>
        )}
      </span>
    </p>
  );
}

interface Mapping {
  /** The path as the definition has it. */
  readonly path: string;
  /** Empty for all fields. */
  readonly field: string;
  readonly kind: 'Variable' | 'Variables' | 'File' | 'Permission';
  readonly name: string;
}

function listMappings({ env_from: whole = [], env = {}, files = {}, allow = {} }: Service): readonly Mapping[] {
  const variables = Object.entries(env).flatMap(([name, source]): Mapping | readonly Mapping[] => {
    if (typeof source !== 'string')
      return listSources(source).map((path) => ({ path, field: '', kind: 'Variable', name }));
    const [path = '', field = ''] = source.split('#');
    return field === ''
      ? { path, field, kind: 'Variables', name: `${name}_*` }
      : { path, field, kind: 'Variable', name };
  });
  const fileMappings = Object.entries(files).flatMap(([name, file]) =>
    listSources(file).map((path): Mapping => ({ path, field: asString(file['field']), kind: 'File', name })),
  );
  return [
    ...whole.map((path): Mapping => ({ path, field: '', kind: 'Variables', name: '*' })),
    ...variables,
    ...fileMappings,
    ...Object.entries(allow).map(
      ([path, names]): Mapping => ({ path, field: '', kind: 'Permission', name: names.join(', ') }),
    ),
  ];
}

function listSources(file: ServiceFile): readonly string[] {
  const sources = file['from'] === undefined ? Object.values(asObject(file['sources'])) : [file];
  return [...new Set(sources.map((source) => asString(isJsonObject(source) ? source['from'] : source)))];
}

function Secrets(props: { readonly service: Service; readonly check: ServiceCheck | undefined }): JSX.Element {
  const items = listMappings(props.service);
  const columns: Columns<Mapping> = {
    Source: (mapping) => (mapping.kind === 'Permission' ? <code>{mapping.path}</code> : <SourceLink {...mapping} />),
    'Delivered as': ({ kind, name }) => (
      <>
        <small>{kind}</small> <code>{name}</code>
      </>
    ),
    Result: ({ path, field }) => {
      const results =
        props.check?.steps.filter(({ subject }) => subject === path).map((step) => getFieldResult(step, field)) ?? [];
      const worst = (['failed', 'warning', 'ok'] as const).find((result) => results.includes(result));
      return worst === undefined ? null : <ResultLabel result={worst} />;
    },
  };
  return (
    <PagedTable
      title="Secrets"
      empty="The service needs no secret."
      source={{ items, total: items.length }}
      columns={columns}
    />
  );
}

/** A step covers a whole path, so it also fails because of another field. `field` is empty for all fields. */
function getFieldResult(step: ServiceCheckStep, field: string): ServiceCheckStep['result'] | undefined {
  const { result, field_names: names } = step;
  const failed = step.failed_fields ?? step.missing_secret?.fields;
  if (field === '' || failed === undefined || failed.includes(field)) return result;
  return names?.includes(field) === true ? 'ok' : undefined;
}

/** Links to a KV secret or folder in a mount that the token can use. */
function SourceLink({ path, field }: Mapping): JSX.Element {
  const mount = useSession().mounts.find((item) => item.type.startsWith('kv') && path.startsWith(`${item.path}/`));
  const parts = mount === undefined ? undefined : [mount.path, ...path.slice(mount.path.length + 1).split('/')];
  return (
    <code>
      {parts === undefined ? path : <a href={buildLink('secrets', parts)}>{path}</a>}
      {field === '' ? '' : `#${field}`}
    </code>
  );
}
