import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { sendRequest } from '../api/request.ts';
import { useSession } from '../api/session.ts';
import { toApiError } from '../api/use-query.ts';
import { ErrorMessage } from '../components/notices.tsx';
import { downloadFile } from '../components/download.ts';

const idle = { isSaving: false, errorMessage: '' };

/** Renders a button that downloads an encrypted snapshot of the cluster state. */
export function SaveSnapshotSection(): JSX.Element {
  const { credentials } = useSession();
  const [state, setState] = useState<{ readonly isSaving: boolean; readonly errorMessage: string }>(idle);
  const save = async (): Promise<void> => {
    setState({ isSaving: true, errorMessage: '' });
    try {
      const response = await sendRequest('sys/storage/raft/snapshot', credentials);
      downloadFile(
        `lockstep-${new Date().toISOString().slice(0, 16).replace(':', '')}.snapshot`,
        await response.blob(),
      );
      setState(idle);
    } catch (error) {
      setState({ isSaving: false, errorMessage: toApiError(error).message });
    }
  };
  return (
    <section>
      <h2>Snapshot</h2>
      <p>
        A snapshot contains all cluster data. Only this cluster's seals can decrypt it. Store it outside the cluster.
      </p>
      <button type="button" disabled={state.isSaving} onClick={() => void save()}>
        {state.isSaving ? 'Saving …' : 'Save a snapshot'}
      </button>
      <ErrorMessage text={state.errorMessage} />
    </section>
  );
}
