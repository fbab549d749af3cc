"""Does a job of any kind, and records why it has failed."""

from trinamo.base import OperatingError
from trinamo.base.log import Logger
from trinamo.cluster.filling import NoSpace
from trinamo.cluster.past import PastIsGone
from trinamo.s3.store import StoreFailed
from trinamo.supervisor.jobs.bulk_put import BulkPut
from trinamo.supervisor.jobs.export import Export
from trinamo.supervisor.jobs.running_job import JobFailed, RunningJob
from trinamo.supervisor.jobs.table_import import Import

_log = Logger("trinamo.cluster")


async def do_job(job: RunningJob) -> None:
    """Do the rest of a job. Raises operating errors."""
    try:
        match job.kind:
            case "export":
                await Export(job).run()
            case "import":
                await Import(job).run()
            case "bulk-operation":
                await BulkPut(job).run()
    except (StoreFailed, JobFailed) as error:
        await job.fail(error.code, str(error))
    except PastIsGone as error:
        await job.fail("InvalidExportTimeException", f"The table can no longer be read as it was: {error}")
    except NoSpace as error:
        await job.fail("InternalServerError", str(error))
    except OperatingError:
        raise
    except Exception as error:  # noqa: BLE001  # another attempt would meet it again, and keep the hold for ever
        _log.error("job failed", job=job.arn, exc_info=error)
        await job.fail("InternalServerError", "The server's log has the cause")
