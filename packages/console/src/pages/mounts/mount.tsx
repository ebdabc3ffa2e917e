import type { JSX } from 'preact';
import { asString } from '../../api/fields.ts';
import { listManagedMounts, type Mount } from '../../api/mounts.ts';
import { ApiError } from '../../api/request.ts';
import { type Session, useSession } from '../../api/session.ts';
import { useQuery } from '../../api/use-query.ts';
import { Breadcrumbs, type Link, LinkList, Tabs } from '../../components/navigation.tsx';
import { ErrorMessage, NoItems } from '../../components/notices.tsx';
import { QueryResult } from '../../components/query-result.tsx';
import { formatLoginNames, getResourcePath, listResources } from '../../forms/resources.ts';
import {
  capitalize,
  isPrincipalType,
  listResourceTypes,
  pluralize,
  readMountDocument,
  type ResourceType,
} from '../../forms/schema.ts';
import { buildLink } from '../../router.ts';
import { IssuersView } from '../issuers.tsx';
import { IfAllowed } from '../../components/if-allowed.tsx';
import { buildMountLink, getMountListLink } from './mount-list.tsx';
import { MountSettings } from './mount-settings.tsx';
import { ResourcePage } from './resource.tsx';
import { canReadReport } from '../../api/access-reports.ts';
import { buildPrincipalLink } from '../../reports/links.tsx';

interface MountContents {
  /** Undefined for `identity`, which cannot be tuned or disabled. */
  readonly mount: Mount | undefined;
  readonly types: readonly ResourceType[];
  /** Why the mount's paths are not described, or an empty string. */
  readonly failure: string;
}

async function readMountContents(session: Session, path: string, signal: AbortSignal): Promise<MountContents> {
  const [{ mounts, isComplete }, document] = await Promise.all([
    listManagedMounts(session, path.startsWith('auth/') ? 'auth' : 'secret', signal),
    readMountDocument(session.request, path, signal).catch((error: unknown) => {
      if (error instanceof ApiError) return error;
      throw error;
    }),
  ]);
  const mount = mounts.find((item) => item.path === path);
  if (document instanceof ApiError) {
    // The settings of a plugin that does not run must stay reachable, so that an operator can select another version.
    if (mount?.isPlugin === true) return { mount, types: [], failure: document.message };
    // The server describes only the mounts that the token can access. It also lists those that anyone may see.
    if (document.status !== 404) throw document;
    const failure = `your policies allow nothing under ${path}/`;
    if (mount !== undefined && isComplete) return { mount, types: [], failure };
    if (path === 'identity' || mount !== undefined) throw new ApiError(403, failure);
  }
  if (document instanceof ApiError || (mount === undefined && path !== 'identity'))
    throw new ApiError(404, `no accessible mount at "${path}/"`);
  return { mount, types: listResourceTypes(document), failure: '' };
}

const issuersView = '-issuers';
const configurationView = '-configuration';
const settingsView = '-settings';

/**
 * Administers one mount. `parts` is `[VIEW]` for a tab, `[COLLECTION, NAME]` or `[CONFIGURATION]` for a resource, and
 * `[COLLECTION, '']` for a new resource.
 */
export function MountPage({ path, parts }: { readonly path: string; readonly parts: readonly string[] }): JSX.Element {
  const session = useSession();
  const [contents, refresh] = useQuery(path, (signal) => readMountContents(session, path, signal));
  const [view, name] = parts;
  const parents = path === 'identity' ? [] : [getMountListLink(path.startsWith('auth/') ? 'auth' : 'secret')];
  return (
    <QueryResult query={contents} resource={`${path}/`}>
      {({ mount, types, failure }) => {
        const type = types.find((item) => item.path === view);
        if (type === undefined || (type.isCollection && name === undefined))
          return <MountOverview {...{ path, mount, types, failure, parents, view }} onChange={refresh} />;
        const tab = buildMountLink(path, [type.isCollection ? type.path : configurationView]);
        const links = [...parents, { name: mount === undefined ? 'Identity' : path, href: tab }];
        return (
          <ResourcePage
            key={parts.join('/')}
            mount={mount}
            resource={{ type, name: name ?? '' }}
            links={links}
            backLink={tab}
          />
        );
      }}
    </QueryResult>
  );
}

interface OverviewProps extends MountContents {
  readonly path: string;
  readonly parents: readonly Link[];
  readonly view: string | undefined;
  readonly onChange: () => void;
}

function MountOverview({ path, mount, types, failure, parents, view, onChange }: OverviewProps): JSX.Element {
  const collections = types.filter(({ isCollection }) => isCollection);
  const configurations = types.filter(({ isCollection }) => !isCollection);
  const tabs = [
    ...collections.map((type) => ({ id: type.path, name: capitalize(pluralize(type.noun)) })),
    ...(mount?.type === 'spiffe' ? [{ id: issuersView, name: 'Issuers' }] : []),
    ...(configurations.length === 0 ? [] : [{ id: configurationView, name: 'Configuration' }]),
    ...(mount === undefined ? [] : [{ id: settingsView, name: 'Mount settings' }]),
  ];
  const current = (tabs.find(({ id }) => id === view) ?? tabs[0])?.id ?? '';
  const collection = collections.find((type) => type.path === current);
  return (
    <>
      {mount === undefined ? <h1>Identity</h1> : <MountHeader mount={mount} parents={parents} />}
      {failure === '' ? null : <ErrorMessage text={failure} />}
      <Tabs
        label="Views"
        links={tabs.map(({ id, name }) => ({ name, href: buildMountLink(path, [id]) }))}
        current={buildMountLink(path, [current])}
      />
      {collection === undefined ? null : <Collection key={current} type={collection} />}
      {current === issuersView ? <IssuersView mount={path} type="spiffe" /> : null}
      {current === configurationView ? (
        <LinkList
          rows={configurations.map((type) => ({
            name: type.path,
            href: buildMountLink(path, [type.path]),
            notes: [type.createForm.summary],
          }))}
        />
      ) : null}
      {current === settingsView && mount !== undefined ? <MountSettings mount={mount} onChange={onChange} /> : null}
    </>
  );
}

function listUsageLinks({ path, type }: Mount): readonly Link[] {
  if (type === 'kv' || type === 'kv-v2')
    return [{ name: 'Browse the secrets', href: buildLink('secrets', [path, '']) }];
  if (type === 'database') return [{ name: 'Get credentials', href: buildLink('credentials') }];
  if (type === 'transit') return [{ name: 'Use a key', href: buildLink('tools') }];
  if (type !== 'pki') return [];
  return [
    { name: 'Certificates', href: buildLink('certificates', [path]) },
    { name: 'Set up the CA', href: buildLink('setup', ['ca'], { mount: path }) },
  ];
}

function MountHeader({ mount, parents }: { readonly mount: Mount; readonly parents: readonly Link[] }): JSX.Element {
  const description = asString(mount.settings['description']);
  return (
    <>
      <Breadcrumbs links={parents} current={mount.path} />
      <h1 class="mono">{mount.path}/</h1>
      <p class="notes">
        <span>
          {mount.isPlugin ? 'Plugin' : 'Type'} <b>{mount.type}</b>
          {mount.isPlugin ? ` ${asString(mount.settings['plugin_version'])}` : null}
        </span>
        {description === '' ? null : <span>{description}</span>}
        {listUsageLinks(mount).map(({ name, href }) => (
          <a key={href} href={href}>
            {name}
          </a>
        ))}
      </p>
    </>
  );
}

function Collection({ type }: { readonly type: ResourceType }): JSX.Element {
  const { request, permissions } = useSession();
  const opensReport = type.mount === 'identity' && isPrincipalType(type) && canReadReport(permissions, 'principal');
  const [entries] = useQuery(type.path, (signal) => listResources(request, type, signal));
  const plural = pluralize(type.noun);
  return (
    <>
      <header class="title">
        <h2>{capitalize(plural)}</h2>
        <IfAllowed
          path={type.createPath === undefined ? `${type.mount}/${type.path}/` : `${type.mount}/${type.createPath}`}
        >
          <a class="button" href={buildMountLink(type.mount, [type.path, ''])}>
            New {type.noun}
          </a>
        </IfAllowed>
      </header>
      <QueryResult query={entries} resource={`the ${plural}`}>
        {(found) =>
          found.length === 0 ? (
            <NoItems noun={plural} reason="none" />
          ) : (
            <LinkList
              rows={found.map((entry) => ({
                name: entry.label,
                href: opensReport
                  ? buildPrincipalLink(getResourcePath({ type, name: entry.key }))
                  : buildMountLink(type.mount, [type.path, entry.key]),
                notes: [
                  asString(entry.info['mount_path']) || asString(entry.info['issuer']) || formatLoginNames(entry),
                ],
              }))}
            />
          )
        }
      </QueryResult>
    </>
  );
}
