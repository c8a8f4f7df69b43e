/*
 * Fenced transactions, as Fence.cs begins them. Three holders of one lock add to a balance, the second one twice.
 *
 * The promises: no update is lost, a holder never commits after a later one has begun, and nobody ends the transaction
 * of a later holder. A holder may pause for any time between two steps, and never learns by itself that it has lost the
 * lock. The database may end any transaction at any time. It notices no conflict between two writes, and a transaction
 * reads from the snapshot of its first statement. So the result holds for each isolation level.
 *
 * -DBUG=n plants a bug. All but the last one lose an update.
 */
#define HOLDERS 3
#ifndef BUG
#define BUG 0
#endif

#define NO_WAIT 1           /* step 1 is left out */
#define NO_SHARED_LOCK 2    /* step 2 is left out */
#define NO_CONFIRMATION 3   /* step 3 is left out */
#define CONFIRM_FIRST 4     /* step 3 comes before step 2 */
#define PLAIN_READ 5        /* step 3 asks a member that may lag */
#define EARLY_SNAPSHOT 6    /* the transaction does not begin again after step 1 */
#define END_UNCONFIRMED 7   /* a holder ends others' transactions without a confirmation after its list */

#define ME (1 << _pid)

/* The tree: who has the lock, and who has it in the eyes of a member that lags. */
byte owner, seenOwner;

/* The database. `shared` has a bit for each open transaction that holds the name, and `alive` one for each open one. */
byte balance;
byte shared, alive;

/* For each holder, the transactions of its list that are still open. */
byte listed[HOLDERS];

byte newestBegun;
bool ended;

inline finish(whose) {
    shared = shared & ~(whose);
    alive = alive & ~(whose);
    listed[0] = listed[0] & ~(whose);
    listed[1] = listed[1] & ~(whose);
    listed[2] = listed[2] & ~(whose)
}

active [HOLDERS] proctype holder() {
    bool cleared;
    byte snapshot, round, doomed;

end_waiting:
    owner >= _pid;
again:
    if
    :: round < (_pid == 1 -> 2 : 1) -> round++
    :: else -> goto done
    fi;

    /* Step 1: the exclusive lock, if nobody has the name. Otherwise a list of those who have it, and a wait. */
    snapshot = balance;
    if
    :: cleared || BUG == NO_WAIT -> snapshot = balance
    :: else ->
        if
        :: shared == 0
        :: listed[_pid] = shared;
            if
            :: owner == _pid || BUG == END_UNCONFIRMED
            :: else -> listed[_pid] = 0; goto done
            fi;
            if
            :: listed[_pid] == 0
            :: d_step { doomed = listed[_pid]; assert(doomed < ME); finish(doomed); doomed = 0; ended = true }
            fi;
            snapshot = balance
        fi
    fi;
    cleared = true;

    if
    :: BUG == CONFIRM_FIRST && owner != _pid -> goto done
    :: else
    fi;

    /* Step 2. The statement takes its snapshot before it takes the lock. */
    d_step { alive = alive | ME; snapshot = (BUG == EARLY_SNAPSHOT -> snapshot : balance) };
    d_step { shared = (BUG != NO_SHARED_LOCK && (alive & ME) -> shared | ME : shared) };

    /* Step 3. */
    if
    :: owner == _pid || BUG == NO_CONFIRMATION || BUG == CONFIRM_FIRST || (BUG == PLAIN_READ && seenOwner == _pid)
    :: else -> d_step { finish(ME) }; goto done
    fi;
    d_step { newestBegun = ((alive & ME) && _pid > newestBegun -> _pid : newestBegun) };

    /* The commit. */
    d_step {
        if
        :: alive & ME ->
            assert(snapshot == balance);
            assert(BUG != 0 || newestBegun == _pid);
            balance = snapshot + 1
        :: else
        fi;
        finish(ME);
        snapshot = 0
    };
    goto again;
done:
    atomic { cleared = false; snapshot = 0; round = 0 }
}

active proctype world() {
end:
    do
    /* A session expires, an operator frees the lock, or the holder releases it. */
    :: d_step { owner < HOLDERS -> owner++ }
    :: d_step { BUG == PLAIN_READ && seenOwner < owner -> seenOwner++ }
    /* An idle time-out, a broken connection, or the abort after a loss. */
    :: d_step { alive & 1 -> finish(1) }
    :: d_step { alive & 2 -> finish(2) }
    :: d_step { alive & 4 -> finish(4) }
    od
}
