// Building blocks of the guided setups. Each step writes at once, and a guide can continue with an existing mount.
import type { ComponentChildren, JSX } from 'preact';
import { useLayoutEffect, useRef } from 'preact/hooks';
import { asString, type JsonObject } from '../../api/fields.ts';
import { buildEnableBody, enableMount, listMounts, trimSlashes } from '../../api/mounts.ts';
import { useSession } from '../../api/session.ts';
import { useQuery } from '../../api/use-query.ts';
import { Breadcrumbs } from '../../components/navigation.tsx';
import { QueryResult } from '../../components/query-result.tsx';
import { type ClusterFileEntry, declareMount } from '../../forms/cluster-file.ts';
import type { Draft } from '../../forms/draft.ts';
import { ClusterFile, Disclosure, GeneratedForm } from '../../forms/generated-form.tsx';
import { ResourceForm, type SavedResource } from '../../forms/resource-form.tsx';
import { readSeenResource } from '../../forms/resources.ts';
import { listResourceTypes, readMountDocument } from '../../forms/schema.ts';
import { PageStateContext } from '../../forms/use-draft.ts';
import { buildLink } from '../../router.ts';

/** The state that every guide has. */
export interface Progress {
  readonly step: number;
  /** API path of the mount, known after the first step. */
  readonly mount: string;
  /** Declarations of the resources that the guide has written. */
  readonly entries: readonly ClusterFileEntry[];
}

export const initialProgress: Progress = { step: 0, mount: '', entries: [] };

export function advance<P extends Progress>(progress: P, entry?: ClusterFileEntry): P {
  const entries = entry === undefined ? progress.entries : [...progress.entries, entry];
  return { ...progress, step: progress.step + 1, entries };
}

interface GuideProps {
  readonly title: string;
  readonly steps: readonly string[];
  /** From `usePageState`, so that the guide returns to a step with unsaved input. */
  readonly progress: Progress;
  readonly children: ComponentChildren;
}

export function Guide({ title, steps, progress, children }: GuideProps): JSX.Element {
  const { step, entries } = progress;
  const list = useRef<HTMLOListElement>(null);
  // The focused button disappears with its step, so move the focus to the start of the next one.
  useLayoutEffect(() => {
    if (step > 0) list.current?.focus();
  }, [step]);
  return (
    <>
      <Breadcrumbs links={[{ name: 'Home', href: buildLink('') }]} current={title} />
      <h1>{title}</h1>
      <ol class="steps" aria-label="Steps" ref={list} tabIndex={-1}>
        {steps.map((name, index) => (
          <li key={name} class={index < step ? 'done' : undefined} aria-current={index === step ? 'step' : undefined}>
            {name}
          </li>
        ))}
      </ol>
      <PageStateContext.Provider value={progress}>{children}</PageStateContext.Provider>
      {step === steps.length - 1 ? (
        <div class="generated">
          <Disclosure title="Cluster file" render={() => <ClusterFile entries={entries} />} />
        </div>
      ) : null}
    </>
  );
}

interface MountStepProps {
  /** The type of the mount, and the settings for a new one. */
  readonly settings: JsonObject;
  readonly isAuth?: boolean;
  readonly path: string;
  readonly onDone: (progress: Progress) => void;
}

/** Enables a mount, unless one of the same type exists at the path. */
export function MountStep(props: MountStepProps): JSX.Element {
  const mayEnable = useSession().permissions.canBelow(props.isAuth ? 'sys/auth/' : 'sys/mounts/', 'create', 'update');
  if (!mayEnable) return <ExistingMountForm {...props} />;
  return <MountForm {...props} hint="A new path, or an existing mount to continue with" />;
}

/** Offers only the existing mounts, to a user who may not enable one. */
function ExistingMountForm(props: MountStepProps): JSX.Element {
  const { request } = useSession();
  const type = asString(props.settings['type']);
  const [query] = useQuery(type, async (signal) =>
    (await listMounts(request, props.isAuth ? 'auth' : 'secret', signal))
      .filter((mount) => mount.type === type)
      .map(({ path }) => path.replace(/^auth\//, '')),
  );
  return (
    <QueryResult query={query} resource="the mounts">
      {(paths) =>
        paths[0] === undefined ? (
          <p role="status">Your policies do not allow enabling a mount, and you have access to no {type} mount.</p>
        ) : (
          <MountForm
            {...props}
            path={paths.includes(props.path) ? props.path : paths[0]}
            hint={`Your policies do not allow enabling a mount. Continue with one of these: ${paths.join(', ')}`}
          />
        )
      }
    </QueryResult>
  );
}

function MountForm(props: MountStepProps & { readonly hint: string }): JSX.Element {
  const { settings, isAuth = false, path, hint, onDone } = props;
  const { request } = useSession();
  const toPath = (name: string): string => `${isAuth ? 'auth/' : ''}${trimSlashes(name)}`;
  return (
    <GeneratedForm
      draftKey={`guide ${JSON.stringify(settings)}`}
      form={{ summary: '', fields: [], update: 'none' }}
      nameField={{ label: 'Mount path', value: path, hint }}
      submitLabel="Continue"
      declare={({ name }) => declareMount(toPath(name), buildEnableBody(settings))}
      onSubmit={async ({ name }) => {
        const mount = toPath(name);
        const mounts = await listMounts(request, isAuth ? 'auth' : 'secret');
        const existing = mounts.find((item) => item.path === mount && item.type === settings['type']);
        if (existing === undefined) await enableMount(request, mount, settings);
        const body = buildEnableBody({ ...settings, ...existing?.settings });
        onDone(advance({ ...initialProgress, mount }, declareMount(mount, body)));
      }}
    />
  );
}

interface ResourceStepProps {
  readonly mount: string;
  /** Path of the collection or configuration, relative to the mount. */
  readonly path: string;
  /** The resource is edited if it exists. Otherwise this is the suggested name. */
  readonly name: string;
  readonly presets?: Draft;
  readonly validate?: (changes: JsonObject) => void;
  readonly onSaved: (saved: SavedResource) => void;
  /** If true, an existing resource of this name is left alone, and the form creates another one. */
  readonly isNew: boolean;
}

export function ResourceStep({ mount, path, name, presets, validate, isNew, onSaved }: ResourceStepProps): JSX.Element {
  const { request } = useSession();
  const [query] = useQuery(`${mount} ${path} ${name} ${isNew}`, async (signal) => {
    const type = listResourceTypes(await readMountDocument(request, mount, signal)).find((item) => item.path === path);
    if (type === undefined) throw new Error(`${mount}/ has no ${path}`);
    return {
      resource: { type, name },
      seen: isNew ? undefined : await readSeenResource(request, { type, name }, signal),
    };
  });
  return (
    <QueryResult query={query} resource={`${mount}/${path}`}>
      {(found) => (
        <ResourceForm
          key={JSON.stringify([path, presets])}
          {...found}
          presets={presets}
          validate={validate}
          submitLabel="Continue"
          onSaved={onSaved}
        />
      )}
    </QueryResult>
  );
}
