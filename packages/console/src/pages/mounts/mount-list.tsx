import type { JSX } from 'preact';
import { asString } from '../../api/fields.ts';
import {
  addPluginTypes,
  buildEnableBody,
  enableMount,
  listManagedMounts,
  type MountClass,
  readMountForm,
  trimSlashes,
} from '../../api/mounts.ts';
import { useSession } from '../../api/session.ts';
import { useQuery } from '../../api/use-query.ts';
import { Breadcrumbs, type Link, LinkList } from '../../components/navigation.tsx';
import { NoItems } from '../../components/notices.tsx';
import { QueryResult } from '../../components/query-result.tsx';
import { declareMount } from '../../forms/cluster-file.ts';
import { GeneratedForm } from '../../forms/generated-form.tsx';
import { buildLink, navigate } from '../../router.ts';

/** Builds the link to a mount's page, or to a view below it. `mount` is an API path such as `auth/userpass`. */
export function buildMountLink(mount: string, parts: readonly string[] = []): string {
  if (mount === 'identity') return buildLink('identity', parts);
  return mount.startsWith('auth/')
    ? buildLink('access', ['method', mount.slice('auth/'.length), ...parts])
    : buildLink('engines', [mount, ...parts]);
}

export function getMountListLink(mountClass: MountClass): Link {
  return mountClass === 'auth'
    ? { name: 'Access', href: buildLink('access') }
    : { name: 'Engines', href: buildLink('engines') };
}

export function MountList({ mountClass }: { readonly mountClass: MountClass }): JSX.Element {
  const session = useSession();
  const [mounts] = useQuery(mountClass, (signal) => listManagedMounts(session, mountClass, signal));
  const resource = mountClass === 'auth' ? 'auth methods' : 'secrets engines';
  return (
    <QueryResult query={mounts} resource={resource}>
      {({ mounts: found, isComplete }) =>
        found.length === 0 ? (
          <NoItems noun={`accessible ${resource}`} reason="none" />
        ) : (
          <>
            <LinkList
              rows={found.map(({ path, type, settings }) => ({
                name: `${path.replace(/^auth\//, '')}/`,
                href: buildMountLink(path),
                notes: [asString(settings['description']), type],
              }))}
            />
            {isComplete ? null : (
              <p class="muted">Only the {resource} that you have access to, or whose names are public, are listed.</p>
            )}
          </>
        )
      }
    </QueryResult>
  );
}

export function EnableMountPage({ mountClass }: { readonly mountClass: MountClass }): JSX.Element {
  const { request, permissions, namespace } = useSession();
  const [form] = useQuery(mountClass, async (signal) => {
    const builtIn = await readMountForm(request, mountClass, signal);
    const hasCatalog = namespace === '' && permissions.can('sys/plugins/catalog', 'read');
    return hasCatalog ? await addPluginTypes(request, builtIn, mountClass, signal) : builtIn;
  });
  const title = mountClass === 'auth' ? 'Enable an auth method' : 'Enable a secrets engine';
  const toPath = (name: string): string => `${mountClass === 'auth' ? 'auth/' : ''}${trimSlashes(name)}`;
  const list = getMountListLink(mountClass);
  return (
    <>
      <Breadcrumbs links={[list]} current={title} />
      <h1>{title}</h1>
      <QueryResult query={form} resource="the mount settings">
        {(schema) => (
          <GeneratedForm
            draftKey={title}
            form={{
              ...schema,
              fields: schema.fields.map((field) => ({ ...field, isRequired: field.name === 'type' })),
            }}
            nameField={{ label: 'Path', hint: 'Clients use this path in their requests' }}
            submitLabel="Enable"
            onCancel={() => navigate(list.href)}
            declare={({ name, changes }) => declareMount(toPath(name || 'PATH'), buildEnableBody(changes))}
            onSubmit={async ({ name, changes }) => {
              await enableMount(request, toPath(name), changes);
              navigate(buildMountLink(toPath(name)));
            }}
          />
        )}
      </QueryResult>
    </>
  );
}
