/*
 * A holder's session: lease, ping, disconnect grace and the SDK's clock. tests/interop/faults/lease_model.py checks it.
 *
 * The promise: when the session's end is committed, and so the next holder can have the lock, the holder no longer
 * relies on it. Raft is taken for granted: an entry is committed at any time after its proposal, or lost with its
 * leader. Messages take any time. Time passes in ticks, and every timer counts down, so the states are finite.
 *
 * -DGRACE=4 turns the option on. -DONE_SIDE adds resets of the server's side alone, which break the promise.
 * -DBUG=n plants a bug.
 */
#define TIMEOUT 8
#ifndef GRACE
#define GRACE 0
#endif
#ifndef BUG
#define BUG 0
#endif

#define PING_WITHOUT_QUORUM 1   /* a deposed leader answers a ping */
#define PING_AFTER_EXPIRY 2     /* a leader answers a ping although it has proposed the expiry */
#define TRUST_FROM_ANSWER 3     /* the client counts from the answer, not from its ping */
#define NO_MARGIN 4             /* the client does not allow for a faster clock at the leader */
#define SHORT_NEW_LEASE 5       /* a new leader grants less than a whole time-out */
#define WHOLE_GRACE 6           /* after a reset, the client trusts for the whole grace */
#define ANY_GENERATION 7        /* the grace ends a session that has attached again */
#define KEEP_WITHDRAWN 8        /* a member applies a grace that it has withdrawn */

#define OFF 255

mtype = { none, sent, recorded, deposed, answered };

/* The log. An expiry names a generation, so only those that name the current one are kept here. */
bool ended;
bool leaseExpiry, graceExpiry;

/* The leader, and the member that has or had the connection. */
byte lease = TIMEOUT;
byte grace = OFF;
bool graceSet;
bool serverOpen = true;
bool drifted;

/* The client. It relies on its session while `trust` is above 0. A paused one may miss that and trust again. */
byte trust = TIMEOUT - 1;
bool clientOpen = true;
bool graceAsked, withdrawal;
byte notice = OFF;

/* Its one ping or attach under way, and how long ago it was sent. */
mtype ping = none, attach = none;
byte age;

inline renew() {
    if
    :: BUG == TRUST_FROM_ANSWER -> age = 0
    :: else -> skip
    fi;
    if
    :: BUG == NO_MARGIN && TIMEOUT - age > trust -> trust = TIMEOUT - age
    :: BUG != NO_MARGIN && TIMEOUT - 1 - age > trust -> trust = TIMEOUT - 1 - age
    :: else -> skip
    fi;
    age = 0;
    assert(!ended || trust == 0)
}

inline clientSeesEnd() {
    if
    :: graceAsked && BUG != WHOLE_GRACE && trust > GRACE / 2 -> trust = GRACE / 2
    :: graceAsked && BUG == WHOLE_GRACE && trust > GRACE -> trust = GRACE
    :: else -> skip
    fi;
    clientOpen = false; graceAsked = false; withdrawal = false; notice = OFF; ping = none; age = 0
}

inline serverSeesClientClose() {
    if
    :: serverOpen && graceSet -> grace = GRACE
    :: else -> skip
    fi;
    serverOpen = false; graceSet = false
}

active proctype world() {
end:
    do
    /* Time. A reset reaches the client within a quarter of the grace. */
    :: d_step {
        notice != 0 ->
        trust = (trust > 0 -> trust - 1 : 0);
        lease = (lease > 0 -> lease - 1 : 0);
        grace = (grace > 0 && grace != OFF -> grace - 1 : grace);
        notice = (notice != OFF -> notice - 1 : OFF);
        age = ((ping != none || attach != none) && age < TIMEOUT -> age + 1 : age)
    }
    /* The servers' clocks gain one tick between two renewals of the lease. */
    :: d_step {
        !drifted ->
        drifted = true;
        lease = (lease > 0 -> lease - 1 : 0);
        grace = (grace > 0 && grace != OFF -> grace - 1 : grace)
    }

    /* A ping: recorded by the leader, then confirmed by a quorum, then read by the client. */
    :: d_step { clientOpen && ping == none -> ping = sent; age = 0 }
    :: d_step {
        ping == sent && serverOpen && !ended && (!leaseExpiry || BUG == PING_AFTER_EXPIRY) ->
        lease = TIMEOUT; drifted = false; ping = recorded
    }
    :: d_step { ping == sent && serverOpen -> ping = deposed }
    :: d_step { ping == recorded || (ping == deposed && BUG == PING_WITHOUT_QUORUM) -> ping = answered }
    :: d_step { ping == deposed -> ping = sent }
    :: d_step { ping == answered -> ping = none; renew() }

    /* A new leader. It may or may not have the expiries of the old one. */
    :: atomic {
        lease = (BUG == SHORT_NEW_LEASE -> TIMEOUT / 2 : TIMEOUT);
        drifted = (grace != OFF -> drifted : false);
        ping = (ping == recorded -> deposed : ping);
        if
        :: leaseExpiry = false; graceExpiry = false
        :: skip
        fi
    }

    /* The two ways to an expiry, and its commit. */
    :: d_step { lease == 0 -> leaseExpiry = true }
    :: d_step { grace == 0 -> graceExpiry = true }
    :: d_step { leaseExpiry || graceExpiry -> ended = true; assert(trust == 0) }

    /* The grace of a connection. */
    :: d_step { GRACE > 0 && clientOpen && serverOpen && !graceAsked && !withdrawal -> graceAsked = true }
    :: d_step { graceAsked && serverOpen && !withdrawal -> graceSet = true }
    :: d_step { graceSet && !withdrawal -> withdrawal = true; graceSet = (BUG == KEEP_WITHDRAWN) }
    :: d_step { withdrawal && graceAsked -> graceAsked = false }

    /* Ends of a connection: a reset of both sides, the member's close or crash, the client's own close. */
    :: d_step { serverOpen && clientOpen -> serverSeesClientClose(); notice = GRACE / 4 }
    :: d_step { serverOpen -> serverOpen = false; graceSet = false }
    :: d_step { clientOpen -> clientSeesEnd() }
    :: d_step { serverOpen && !clientOpen -> serverSeesClientClose() }
#ifdef ONE_SIDE
    :: d_step { serverOpen -> serverSeesClientClose() }
#endif

    /* An attach is an entry that raises the generation. The client may give it up at any time. */
    :: d_step { !clientOpen && attach == none -> attach = sent; age = 0 }
    :: d_step {
        attach == sent && !ended ->
        attach = answered; lease = TIMEOUT; drifted = false; leaseExpiry = false;
        serverOpen = false; graceSet = false;
        if
        :: BUG != ANY_GENERATION -> grace = OFF; graceExpiry = false
        :: else -> skip
        fi
    }
    :: d_step { attach != none -> attach = none; age = 0 }
    :: d_step { attach == answered -> attach = none; clientOpen = true; serverOpen = true; renew() }
    od
}
